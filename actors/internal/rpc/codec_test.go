package rpc_test

import (
	"encoding/binary"
	"math/rand/v2"
	"reflect"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
)

// TestCodecAgreesWithPackageProto sends random messages in both directions between the generated
// methods and package proto, which other releases may use.
func TestCodecAgreesWithPackageProto(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	all := rpc.File_rpc_proto.Messages()
	for i := range 200 * all.Len() {
		kind, err := protoregistry.GlobalTypes.FindMessageByName(all.Get(i % all.Len()).FullName())
		if err != nil {
			t.Fatal(err)
		}
		want := fill(random, kind.New()).Interface()
		for _, way := range []struct {
			name      string
			marshal   func(proto.Message) ([]byte, error)
			unmarshal func([]byte, proto.Message) error
		}{{"to proto", rpc.Marshal, proto.Unmarshal}, {"from proto", proto.Marshal, rpc.Unmarshal}} {
			got := kind.New().Interface()
			encoded, err := way.marshal(want)
			if err == nil {
				err = way.unmarshal(encoded, got)
			}
			clear(encoded) // a stream uses its buffer again
			if err != nil || !proto.Equal(got, want) {
				t.Fatalf("%T %s: got %v and error %v, want %v", want, way.name, got, err, want)
			}
		}
	}
}

// fill sets about half of the fields, in a random order, so that each choice of a oneof occurs.
func fill(random *rand.Rand, m protoreflect.Message) protoreflect.Message {
	fields := m.Descriptor().Fields()
	for _, i := range random.Perm(fields.Len()) {
		switch f := fields.Get(i); {
		case random.IntN(2) == 0:
		case f.IsList():
			list := m.Mutable(f).List()
			for range random.IntN(3) {
				list.Append(valueLike(random, list.NewElement()))
			}
		default:
			m.Set(f, valueLike(random, m.NewField(f)))
		}
	}
	return m
}

// valueLike returns a random value of the same type. Its texts are often not UTF-8.
func valueLike(random *rand.Rand, zero protoreflect.Value) protoreflect.Value {
	n := random.Uint64() >> random.IntN(64)
	text := binary.LittleEndian.AppendUint64(nil, n)[:random.IntN(9)]
	switch v := zero.Interface().(type) {
	case protoreflect.Message:
		return protoreflect.ValueOf(fill(random, v))
	case bool:
		return protoreflect.ValueOf(true)
	case string:
		return protoreflect.ValueOf(string(text))
	case []byte:
		return protoreflect.ValueOf(text)
	default:
		return protoreflect.ValueOf(reflect.ValueOf(n).Convert(reflect.TypeOf(v)).Interface())
	}
}
