// A member of a consumer group, with franz-go (README.md).
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func groupMain(bootstrap, group, topic, name string) {
	reporter := func(kind string) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, client *kgo.Client, topics map[string][]int32) {
			if kind == "revoked" {
				_ = client.CommitUncommittedOffsets(ctx) // the next owner repeats what is not committed
			}
			for _, partition := range topics[topic] {
				emit(kind, name, fmt.Sprint(partition))
			}
		}
	}
	// This is franz-go's switch for the consumer protocol.
	optIn := context.WithValue(ctx, "opt_in_kafka_next_gen_balancer_beta", true)
	client := must(kgo.NewClient(kgo.WithContext(optIn), kgo.SeedBrokers(strings.Split(bootstrap, ",")...),
		kgo.ClientID(name), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.BlockRebalanceOnPoll(),
		kgo.FetchMaxWait(200*time.Millisecond), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.AutoCommitInterval(100*time.Millisecond), kgo.GreedyAutoCommit(),
		kgo.OnPartitionsAssigned(reporter("assigned")), kgo.OnPartitionsRevoked(reporter("revoked")),
		kgo.OnPartitionsLost(reporter("lost"))))
	running, stop := context.WithCancel(ctx)
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	for running.Err() == nil {
		client.PollFetches(running).EachRecord(func(record *kgo.Record) {
			emit("record", name, fmt.Sprint(record.Partition), string(record.Value))
		})
		client.AllowRebalance()
	}
	client.CloseAllowingRebalance()
	os.Exit(0)
}
