package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/parlor-sse/parlor/actors/client"
)

func Example() {
	ctx := context.Background()
	c := &client.Client{URL: server} // such as http://127.0.0.1:8080
	if _, err := c.Publish(ctx, "lobby", map[string]string{"message": "Hello World"}); err != nil {
		log.Fatal(err)
	}
	for m, err := range c.Follow(ctx, "lobby") {
		if err != nil {
			log.Fatal(err)
		}
		var data struct{ Message string }
		if err := json.Unmarshal(m.Data, &data); err != nil {
			log.Fatal(err)
		}
		fmt.Println(m.Event, data.Message)
		break
	}
	// Output: broadcast Hello World
}

// A program that must not miss a message saves the last event id, and continues after it when it
// runs again. It learns how many messages the room no longer had.
func ExampleClient_Subscribe() {
	ctx := context.Background()
	c := &client.Client{URL: server}
	var saved string
	for n := range 13 {
		receipt, err := c.Publish(ctx, "orders", map[string]int{"order": n})
		if err != nil {
			log.Fatal(err)
		}
		if n == 0 {
			saved = receipt.ID
		}
	}

	for m, err := range c.Subscribe(ctx, client.Subscription{Rooms: []string{"orders"}, LastEventID: saved}) {
		var gap *client.GapError
		if errors.As(err, &gap) {
			fmt.Println(gap.Lost, "orders are missing")
			continue
		}
		if err != nil {
			log.Fatal(err)
		}
		saved = m.LastEventID
		var data struct{ Order int }
		if err := json.Unmarshal(m.Data, &data); err != nil {
			log.Fatal(err)
		}
		if fmt.Println("order", data.Order); data.Order == 4 {
			break
		}
	}
	// Output:
	// 2 orders are missing
	// order 3
	// order 4
}

// With a key of its own, a message is published once even if the program was restarted in between.
func ExampleClient_Send() {
	c := &client.Client{URL: server}
	for range 2 {
		receipt, err := c.Send(context.Background(), client.Publication{
			Room: "Team 7", Event: "deployed", Key: "deployment-1842", Data: map[string]string{"version": "1.4.2"},
		})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(receipt.Room, receipt.Duplicate)
	}
	// Output:
	// Team~207 false
	// Team~207 true
}

// A token is read again for each request, so the file can be replaced before the token expires.
func ExampleClient_token() {
	c := &client.Client{URL: "https://parlor.example.com", Token: func() (string, error) {
		token, err := os.ReadFile("/run/secrets/parlor.token")
		return string(token), err
	}}
	_ = c
}
