// The failover test (see tests/clients/README.md) with franz-go.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	topic   = "failover"
	seconds = 25
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 150*time.Second)
	defer cancel()
	seeds := kgo.SeedBrokers(strings.Split(os.Getenv("BOOTSTRAP"), ",")...)
	client, err := kgo.NewClient(seeds, kgo.DefaultProduceTopic(topic), kgo.ConsumeTopics(topic), kgo.ConsumerGroup(topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.SessionTimeout(10*time.Second))
	must(err)
	created, err := kadm.NewClient(client).CreateTopic(ctx, 3, -1, nil, topic)
	must(err)
	must(created.Err)
	fmt.Println("ready")

	var lock sync.Mutex
	acknowledged, found, values := []string{}, map[string]string{}, map[string]bool{}
	go func() {
		for ctx.Err() == nil {
			client.PollFetches(ctx).EachRecord(func(record *kgo.Record) {
				lock.Lock()
				defer lock.Unlock()
				found[fmt.Sprintf("%d-%d", record.Partition, record.Offset)] = string(record.Value)
				values[string(record.Value)] = true
			})
		}
	}()
	for end, next := time.Now().Add(seconds*time.Second), 0; time.Now().Before(end); next++ {
		client.Produce(ctx, kgo.StringRecord(strconv.Itoa(next)), func(record *kgo.Record, err error) {
			lock.Lock()
			defer lock.Unlock()
			if err == nil {
				acknowledged = append(acknowledged, string(record.Value))
			}
		})
		time.Sleep(5 * time.Millisecond)
	}
	must(client.Flush(ctx))
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		lock.Lock()
		isComplete := len(values) >= len(acknowledged)
		lock.Unlock()
		if isComplete {
			break
		}
	}
	lock.Lock()
	output, err := json.Marshal(map[string]any{"acknowledged": acknowledged, "found": found})
	must(err)
	fmt.Println(string(output))
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
