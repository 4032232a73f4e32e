# Settings of the queen service. The names are the flags of "queen serve --help".
# Apply changes with "systemctl restart queen".

data-dir: /var/lib/queen
kafka-addr: 127.0.0.1:9092
http-addr: 127.0.0.1:6632

# Use your own PostgreSQL instead of the embedded one:
# database-url: postgres://queen:PASSWORD@db.example.com/queen
