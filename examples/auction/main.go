// Command auction serves rooms in which invited bidders bid until the time is over.
package main

import (
	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cmd/serve"
)

var kind = actors.Kind{Name: "auction", New: func() any { return Auction{} }, History: 2000}

func main() {
	serve.Main(serve.Program{
		Name:   "auction",
		About:  "Serves rooms in which invited bidders bid until the time is over.",
		Listen: "localhost:8098",
		Data:   "./auction-data",
		Kinds:  []actors.Kind{kind},
	})
}
