"""Runs the jobs of ../serializers_test.go with Confluent's serializers."""

import json
import sys
from base64 import b64decode, b64encode

from confluent_kafka.schema_registry import (
    Schema,
    SchemaRegistryClient,
    header_schema_id_serializer,
)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import (
    ProtobufDeserializer,
    ProtobufSerializer,
)
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory

MODES = {
    "lookup": {"auto.register.schemas": False},
    "latest": {"auto.register.schemas": False, "use.latest.version": True},
    "header": {"schema.id.serializer": header_schema_id_serializer},
}


def connect(job):
    login = {"basic.auth.user.info": "app:" + job["Password"]}
    if job["Token"]:
        login = {
            "bearer.auth.credentials.source": "STATIC_TOKEN",
            "bearer.auth.token": job["Token"],
            "bearer.auth.logical.cluster": "unused",
            "bearer.auth.identity.pool.id": "unused",
        }
    return SchemaRegistryClient({"url": job["URL"], **login})


def order_class(job):
    """Stands in for generated code."""
    files = descriptor_pb2.FileDescriptorSet.FromString(b64decode(job["Descriptors"])).file
    events = message_factory.GetMessages(files)["shop.Events"]
    return message_factory.GetMessageClass(events.DESCRIPTOR.nested_types_by_name["Order"])


def write(job, client, context):
    value, conf = job["Value"], MODES.get(job["Mode"])
    if job["Format"] == "AVRO":
        serialize = AvroSerializer(client, Schema.from_dict(job["Schema"]), conf=conf)
    elif job["Format"] == "JSON":
        serialize = JSONSerializer(Schema.from_dict(job["Schema"]), client, conf=conf)
    else:
        value = json_format.ParseDict(value, order_class(job)())
        serialize = ProtobufSerializer(type(value), client, conf=conf)
    payload = serialize(value, context)
    if job["Format"] == "PROTOBUF" and job["Mode"] == "register":
        # An application that also consumes gets the schema from the cached response to its registration.
        ProtobufDeserializer(type(value), schema_registry_client=client)(payload, context)
    return {"Payload": payload, "Header": context.headers.get("__value_schema_id")}


def read(job, client, context):
    payload = b64decode(job["Payload"])
    if job["Header"]:
        context.headers["__value_schema_id"] = b64decode(job["Header"])
    if job["Format"] == "AVRO":
        return {"Value": AvroDeserializer(client)(payload, context)}
    if job["Format"] == "JSON":
        return {"Value": JSONDeserializer(None, schema_registry_client=client)(payload, context)}
    return {"Value": json_format.MessageToDict(ProtobufDeserializer(order_class(job), schema_registry_client=client)(payload, context))}


def run(job):
    step = read if job["Mode"] == "read" else write
    try:
        with connect(job) as client:
            return step(job, client, SerializationContext(job["Topic"], MessageField.VALUE, {}))
    except Exception as error:  # noqa: BLE001 - the test judges the error
        return {"Error": f"{type(error).__name__}: {error}"}


json.dump([run(job) for job in json.load(sys.stdin)], sys.stdout, default=lambda data: b64encode(data).decode())
