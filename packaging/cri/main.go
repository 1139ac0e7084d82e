// Calls containerd over the Container Runtime Interface, like the kubelet: cri SOCKET SERVICE METHOD < REQUEST. The request and
// the response are JSON with the interface's field names.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
	_ "k8s.io/cri-api/pkg/apis/runtime/v1"
)

func main() {
	if err := ask(os.Args[1], protoreflect.FullName("runtime.v1."+os.Args[2]), os.Args[3]); err != nil {
		fmt.Fprintln(os.Stderr, os.Args[3]+":", err)
		os.Exit(1)
	}
}

func ask(socket string, service protoreflect.FullName, name string) error {
	found, err := protoregistry.GlobalFiles.FindDescriptorByName(service)
	if err != nil {
		return err
	}
	method := found.(protoreflect.ServiceDescriptor).Methods().ByName(protoreflect.Name(name))
	request, answer := dynamicpb.NewMessage(method.Input()), dynamicpb.NewMessage(method.Output())
	text, err := io.ReadAll(os.Stdin)
	if err != nil {
		return err
	}
	if err := protojson.Unmarshal(text, request); err != nil {
		return err
	}
	connection, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer connection.Close()
	within, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	if err := connection.Invoke(within, fmt.Sprintf("/%s/%s", service, name), request, answer); err != nil {
		return err
	}
	fmt.Println(protojson.Format(answer))
	return nil
}
