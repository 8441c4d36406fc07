// Command orders serves orders that reserve an item, ship it, and give it back if they are cancelled. Each
// step is done once, whichever node dies in between.
package main

import (
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cmd/serve"
)

var kinds = []actors.Kind{
	{Name: "order", New: func() any { return new(Order) }, NoPublish: true, Lifetime: 30 * 24 * time.Hour},
	{Name: "stock", New: func() any { return Stock{} }, Private: true},
}

func main() {
	serve.Main(serve.Program{Name: "orders", About: "Serves orders.", Listen: "localhost:8096", Data: "./orders-data", Kinds: kinds})
}
