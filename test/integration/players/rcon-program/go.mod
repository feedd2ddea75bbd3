module holdfast.dev/rcon-server

go 1.26.0

require github.com/gorcon/rcon v1.4.0
