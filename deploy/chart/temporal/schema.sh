# Creates or upgrades Temporal's tables. Its two stores share one database, so each gets a schema.
set -eu
export SQL_PLUGIN=postgres12_pgx SQL_PORT="${SQL_PORT:-5432}"

create_schema() {
  export SQL_CONNECT_ATTRIBUTES="sslmode=${SQL_SSL_MODE:-prefer}&search_path=$1"
  # The tool's parser takes this IF for the start of a block, unless it is quoted.
  echo "DO 'BEGIN CREATE SCHEMA IF NOT EXISTS $1; END';" |
    temporal-sql-tool setup-schema --disable-versioning --schema-file /dev/stdin
}

migrate() { # schema, folder
  # A mesh's classic proxy starts after this container, and a new pod would lose the same race.
  create_schema "$1" || { sleep 10 && create_schema "$1"; }
  temporal-sql-tool setup-schema --version 0.0
  temporal-sql-tool update-schema --schema-name "postgresql/v12/$2"
}

migrate temporal temporal
migrate temporal_visibility visibility
