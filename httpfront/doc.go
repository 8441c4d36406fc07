// Package httpfront is the HTTP server of a node. It checks requests, calls the methods
// of Rooms, and writes their results as answers.
//
// It does not know how rooms work. When a client opens a stream, the package takes the
// connection from the HTTP server and passes it to the rooms' Stream, together with the
// response head. After that it neither reads nor writes the connection.
//
// A reader of a durable stream with live=sse is different. The package itself writes the
// old data to the connection (durablelive.go). When the reader has caught up, the package
// passes the connection to an actors.Feed, which sends the new data.
//
// A program can add routes of its own with Config.Routes. Page, EventStream, Fetch and
// HTTP make the handlers.
//
// With Config.Auth the package verifies the client's token and checks what it grants.
// Rooms and programs get the claims or the user's name, and never the token.
//
// # The way of a request
//
//  1. request.go: Server.serve refuses malformed and ambiguous requests, finds the route, calls its
//     handler, and answers errors.
//  2. access.go: the authorizer verifies the token, and later says whether it grants the room.
//  3. The handler, which routes.go names: publish.go for POST /broadcast, connect.go for GET /connect.
//  4. rooms.go: the roomClient resolves the room and calls Rooms.
//
// Handlers are methods of small types, such as roomAPI and streamAPI, which hold only the parts that
// they use. Only this folder uses package fasthttp.
package httpfront
