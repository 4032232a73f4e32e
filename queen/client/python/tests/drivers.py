"""A transaction of each supported driver."""

import asyncio
import contextlib

import asyncpg
import django.db
import pg8000.dbapi
import pg8000.native
import psycopg
import psycopg2
import sqlalchemy
import sqlalchemy.orm
import sqlmodel
import sqlmodel.ext.asyncio.session
from psycopg.conninfo import conninfo_to_dict
from sqlalchemy.ext.asyncio import AsyncSession, async_scoped_session, async_sessionmaker, create_async_engine


class Model(sqlalchemy.orm.DeclarativeBase):
    pass


def pg8000_arguments(url):
    options = conninfo_to_dict(url)
    socket = f"{options['host']}/.s.PGSQL.{options.get('port', 5432)}"
    return {"user": options["user"], "database": options["dbname"], "unix_sock": socket}


def async_engine(url):
    return create_async_engine(
        "postgresql+asyncpg://", async_creator=lambda: asyncpg.connect(url), poolclass=sqlalchemy.NullPool
    )


# Each of these yields what an application would pass, inside a transaction that an exception rolls back.


@contextlib.contextmanager
def with_psycopg(url):
    with psycopg.connect(url, row_factory=psycopg.rows.dict_row) as connection:
        yield connection


@contextlib.contextmanager
def with_psycopg_pipeline(url):
    with psycopg.connect(url) as connection, connection.pipeline():
        yield connection


@contextlib.contextmanager
def with_psycopg_pipeline_block(url):
    with psycopg.connect(url, autocommit=True) as connection, connection.pipeline(), connection.transaction():
        yield connection


@contextlib.contextmanager
def with_pg8000(url):
    with contextlib.closing(pg8000.dbapi.connect(**pg8000_arguments(url))) as connection:
        yield connection
        connection.commit()


@contextlib.contextmanager
def with_pg8000_legacy_cursor(url):
    with pg8000.connect(**pg8000_arguments(url)) as connection:
        yield connection.cursor()
        connection.commit()


@contextlib.contextmanager
def with_pg8000_native(url):
    with pg8000.native.Connection(**pg8000_arguments(url)) as connection:
        connection.run("BEGIN")
        yield connection
        connection.run("COMMIT")


@contextlib.contextmanager
def with_psycopg2_cursor(url):
    with contextlib.closing(psycopg2.connect(url)) as connection, connection, connection.cursor() as cursor:
        yield cursor


@contextlib.contextmanager
def with_django(url):
    with django.db.transaction.atomic():
        yield django.db.connection


@contextlib.contextmanager
def with_sqlalchemy_connection(url):
    with sqlalchemy.create_engine(url.replace(":", "+psycopg2:", 1), poolclass=sqlalchemy.NullPool).begin() as c:
        yield c


@contextlib.contextmanager
def with_sqlalchemy_scoped_session(url):
    engine = sqlalchemy.create_engine(url.replace(":", "+psycopg:", 1), poolclass=sqlalchemy.NullPool)
    session = sqlalchemy.orm.scoped_session(sqlalchemy.orm.sessionmaker(engine))
    with session.begin():
        yield session


@contextlib.contextmanager
def with_sqlalchemy_session_binds(url):
    engine = sqlalchemy.create_engine(
        "postgresql+pg8000://", connect_args=pg8000_arguments(url), poolclass=sqlalchemy.NullPool
    )
    with sqlalchemy.orm.Session(binds={Model: engine}) as session, session.begin():
        yield session


@contextlib.contextmanager
def with_sqlmodel(url):
    engine = sqlalchemy.create_engine(url.replace(":", "+psycopg:", 1), poolclass=sqlalchemy.NullPool)
    with sqlmodel.Session(engine) as session, session.begin():
        yield session


@contextlib.asynccontextmanager
async def with_async_psycopg_pipeline(url):
    async with await psycopg.AsyncConnection.connect(url) as connection, connection.pipeline():
        yield connection


@contextlib.asynccontextmanager
async def with_async_psycopg(url):
    async with await psycopg.AsyncConnection.connect(url) as connection:
        yield connection


@contextlib.asynccontextmanager
async def with_async_asyncpg(url):
    async with asyncpg.create_pool(url, min_size=1) as pool, pool.acquire() as connection, connection.transaction():
        yield connection


@contextlib.asynccontextmanager
async def with_async_sqlalchemy_session(url):
    async with AsyncSession(async_engine(url)) as session, session.begin():
        yield session


@contextlib.asynccontextmanager
async def with_async_sqlalchemy_connection(url):
    async with async_engine(url).begin() as connection:
        yield connection


@contextlib.asynccontextmanager
async def with_async_sqlalchemy_scoped_session_binds(url):
    session = async_scoped_session(async_sessionmaker(binds={Model: async_engine(url)}), asyncio.current_task)
    async with session.begin():
        yield session


@contextlib.asynccontextmanager
async def with_async_sqlmodel(url):
    async with sqlmodel.ext.asyncio.session.AsyncSession(async_engine(url)) as session, session.begin():
        yield session


DRIVERS = {name: transaction for name, transaction in globals().items() if name.startswith("with_")}


class Rollback(Exception):
    pass


def roll_back():
    raise Rollback
