// Command protogen writes the Go code of a .proto file beside it, and needs no protoc. The types
// come from protoc-gen-go. Methods that encode some of them without reflection come from vtprotobuf.
// With -check it only says whether the code is up to date. It is a module of its own, so that the
// product does not depend on a compiler.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/protoutil"
	_ "github.com/planetscale/vtprotobuf/features/marshal"
	_ "github.com/planetscale/vtprotobuf/features/size"
	_ "github.com/planetscale/vtprotobuf/features/unmarshal"
	"github.com/planetscale/vtprotobuf/generator"
	"google.golang.org/protobuf/cmd/protoc-gen-go/internal_gengo"
	"google.golang.org/protobuf/compiler/protogen"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/pluginpb"
)

func main() {
	check := flag.Bool("check", false, "write nothing, and fail if the code is out of date")
	flag.Parse()
	if err := generate(flag.Arg(0), *check); err != nil {
		fmt.Fprintln(os.Stderr, "protogen:", err)
		os.Exit(1)
	}
}

func generate(path string, check bool) error {
	folder, file := filepath.Split(path)
	compiler := protocompile.Compiler{
		Resolver:       &protocompile.SourceResolver{ImportPaths: []string{folder}},
		SourceInfoMode: protocompile.SourceInfoStandard, // comments go into the code
	}
	files, err := compiler.Compile(context.Background(), file)
	if err != nil {
		return err
	}
	descriptor := protoutil.ProtoFromFileDescriptor(files[0])
	types, err := pluginFor(descriptor)
	if err != nil {
		return err
	}
	internal_gengo.GenerateFile(types, types.Files[0])

	codec, err := fastCodec(descriptor)
	if err != nil {
		return err
	}
	for _, code := range append(types.Response().File, codec.Response().File...) {
		target := filepath.Join(folder, code.GetName())
		if is, err := os.ReadFile(target); err == nil && string(is) == code.GetContent() {
			continue
		}
		if check {
			return fmt.Errorf("%s is not the code of %s; run make proto", target, file)
		}
		if err := os.WriteFile(target, []byte(code.GetContent()), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// frequent are the messages of every publish. Only they get methods from vtprotobuf, whose code is long.
var frequent = []string{
	"Request", "Publish", "Answer", "Receipt", "RoomKey", "Position",
	"ToReplica", "Replicate", "Ballot", "Append", "Ack", "Turn", "Record", "KeyEntry",
}

// fastCodec runs vtprotobuf for the frequent messages. It changes the descriptor.
func fastCodec(descriptor *descriptorpb.FileDescriptorProto) (*protogen.Plugin, error) {
	// vtprotobuf does not know editions. Its code for proto3 has the features that the file asks
	// for: zero values are not sent, and texts need not be UTF-8.
	descriptor.Syntax, descriptor.Edition, descriptor.Options.Features = new("proto3"), nil, nil
	plugin, err := pluginFor(descriptor)
	if err != nil {
		return nil, err
	}
	file := plugin.Files[0]
	file.Messages = slices.DeleteFunc(file.Messages, func(m *protogen.Message) bool {
		return !slices.Contains(frequent, m.GoIdent.GoName)
	})
	file.Generate = false // or else NewGenerator assumes that all messages of the file get the methods
	noPools := &generator.Config{Poolable: generator.NewObjectSet(), PoolableExclude: generator.NewObjectSet()}
	vt, err := generator.NewGenerator(plugin, []string{"marshal", "size", "unmarshal"}, noPools)
	if err != nil {
		return nil, err
	}
	file.Generate = true
	vt.Generate()
	return plugin, nil
}

// pluginFor returns what protoc would give a plugin for this file.
func pluginFor(file *descriptorpb.FileDescriptorProto) (*protogen.Plugin, error) {
	return protogen.Options{}.New(&pluginpb.CodeGeneratorRequest{
		FileToGenerate: []string{file.GetName()},
		Parameter:      new("paths=source_relative"),
		ProtoFile:      []*descriptorpb.FileDescriptorProto{file},
	})
}
