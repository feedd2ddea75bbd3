// Serves Source RCON on loopback with gorcon's server, until its input ends. The arguments are the password, a command
// and that command's output. It prints its address.
package main

import (
	"fmt"
	"io"
	"os"

	"github.com/gorcon/rcon"
	"github.com/gorcon/rcon/rcontest"
)

func main() {
	password, command, output := os.Args[1], os.Args[2], os.Args[3]
	server := rcontest.NewServer(
		rcontest.SetSettings(rcontest.Settings{Password: password}),
		rcontest.SetCommandHandler(func(c *rcontest.Context) {
			text := "Unknown command"
			if c.Request().Body() == command {
				text = output
			}
			_, _ = rcon.NewPacket(rcon.SERVERDATA_RESPONSE_VALUE, c.Request().ID, text).WriteTo(c.Conn())
		}),
	)
	fmt.Println(server.Addr())
	_, _ = io.Copy(io.Discard, os.Stdin)
}
