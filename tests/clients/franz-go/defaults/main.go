// A correct service with the library's defaults, for advice.mjs. It sends and reads RATE records per second.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	ctx := context.Background()
	rate, _ := strconv.Atoi(os.Getenv("RATE"))
	brokers := kgo.SeedBrokers(os.Getenv("BOOTSTRAP"))
	client, err := kgo.NewClient(brokers, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))
	if err != nil {
		log.Fatal(err)
	}
	go func() {
		for {
			client.PollFetches(ctx)
		}
	}()
	fmt.Println("ready")
	start := time.Now()
	for number := 0; ; number++ {
		key := fmt.Appendf(nil, "customer-%d", number%40)
		client.Produce(ctx, &kgo.Record{Topic: "orders", Key: key, Value: []byte("two apples")}, nil)
		time.Sleep(time.Until(start.Add(time.Duration(number) * time.Second / time.Duration(rate))))
	}
}
