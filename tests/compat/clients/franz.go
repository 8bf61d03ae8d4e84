// Drives franz-go (README.md).
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	ctx       = context.Background()
	consumers = map[string]func(){}
	producers = map[string]*kgo.Client{}
	codecs    = map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func emit(kind string, fields ...string) {
	fmt.Println(strings.Join(append([]string{kind}, fields...), "\t"))
}

func number(text string) int { return must(strconv.Atoi(text)) }

func one(value any) []string { return []string{fmt.Sprint(value)} }

func options(more ...kgo.Opt) []kgo.Opt {
	return append(more, kgo.SeedBrokers(os.Args[1]), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.HeartbeatInterval(100*time.Millisecond))
}

func write(client *kgo.Client, topic string, partition int, values []string) {
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, &kgo.Record{Topic: topic, Partition: int32(partition), Value: []byte(value)})
	}
	check(client.ProduceSync(ctx, records...).FirstErr())
}

// The default balancer is cooperative, so the callbacks report changes of the assignment.
func join(member, group, topic string) {
	owned := map[int32]bool{}
	onChange := func(added bool) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, client *kgo.Client, changed map[string][]int32) {
			if !added {
				check(client.CommitUncommittedOffsets(ctx))
			}
			for _, partition := range changed[topic] {
				owned[partition] = added
			}
			fields := []string{member}
			for partition, own := range owned {
				if own {
					fields = append(fields, fmt.Sprint(partition))
				}
			}
			emit("assigned", fields...)
		}
	}
	client := must(kgo.NewClient(options(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic),
		kgo.OnPartitionsAssigned(onChange(true)), kgo.OnPartitionsRevoked(onChange(false)))...))
	consumers[member] = client.Close
	go func() {
		for fetches := client.PollFetches(ctx); !fetches.IsClientClosed(); fetches = client.PollFetches(ctx) {
			check(fetches.Err())
			fetches.EachRecord(func(record *kgo.Record) { emit("record", member, string(record.Value)) })
		}
	}()
}

func copyRecords(group, source, target string, count int, end kgo.TransactionEndTry) {
	session := must(kgo.NewGroupTransactSession(options(kgo.ConsumerGroup(group), kgo.ConsumeTopics(source),
		kgo.TransactionalID(group), kgo.RequireStableFetchOffsets())...))
	defer session.Close()
	check(session.Begin())
	var values []string
	for len(values) < count {
		fetches := session.PollRecords(ctx, count-len(values))
		check(fetches.Err())
		fetches.EachRecord(func(record *kgo.Record) { values = append(values, string(record.Value)) })
	}
	write(session.Client(), target, 0, values)
	must(session.End(ctx, end))
}

func administer(command string, a []string) []string {
	// A new client has no cached metadata.
	admin := must(kadm.NewOptClient(options()...))
	defer admin.Close()
	switch command {
	case "create":
		must(admin.CreateTopic(ctx, int32(number(a[1])), 1, nil, a[0]))
	case "grow":
		check(must(admin.UpdatePartitions(ctx, number(a[1]), a[0]))[a[0]].Err)
	case "delete":
		check(must(admin.DeleteTopics(ctx, a[0]))[a[0]].Err)
	case "topics":
		return must(admin.ListTopics(ctx)).Names()
	case "partitions":
		return one(len(must(admin.ListTopics(ctx, a[0]))[a[0]].Partitions))
	case "set":
		check(must(admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: a[1], Value: &a[2]}}, a[0]))[0].Err)
	case "get":
		for _, config := range must(admin.DescribeTopicConfigs(ctx, a[0]))[0].Configs {
			if config.Key == a[1] {
				return one(config.MaybeValue())
			}
		}
	case "groups":
		return must(admin.ListGroups(ctx)).Groups()
	case "members":
		return one(len(must(admin.DescribeGroups(ctx, a[0]))[a[0]].Members))
	case "delete-group":
		check(must(admin.DeleteGroups(ctx, a[0]))[a[0]].Err)
	case "committed":
		var sum int64
		for _, offset := range must(admin.FetchOffsets(ctx, a[0]))[a[1]] {
			sum += offset.At
		}
		return one(sum)
	default:
		panic("unknown command " + command)
	}
	return nil
}

func execute(command string, a []string) []string {
	switch command {
	case "produce":
		client := must(kgo.NewClient(options(kgo.ProducerBatchCompression(codecs[a[2]]))...))
		defer client.Close()
		write(client, a[0], number(a[1]), a[3:])
	case "join":
		join(a[0], a[1], a[2])
	case "leave":
		consumers[a[0]]()
	case "begin":
		if producers[a[0]] == nil {
			producers[a[0]] = must(kgo.NewClient(options(kgo.TransactionalID(a[1]))...))
		}
		check(producers[a[0]].BeginTransaction())
	case "send":
		write(producers[a[0]], a[1], 0, a[2:])
	case "commit", "abort":
		check(producers[a[0]].EndTransaction(ctx, command == "commit"))
	case "copy":
		copyRecords(a[0], a[1], a[2], number(a[3]), a[4] == "commit")
	default:
		return administer(command, a)
	}
	return nil
}

func respond(fields []string) {
	defer func() {
		if err := recover(); err != nil {
			emit("error", fmt.Sprint(err))
		}
	}()
	emit("ok", execute(fields[0], fields[1:])...)
}

func main() {
	if os.Args[1] == "group" {
		groupMain(os.Args[2], os.Args[3], os.Args[4], os.Args[5])
	}
	if os.Args[1] == "share" {
		shareMain(os.Args[2], os.Args[3], os.Args[4], os.Args[5])
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		respond(strings.Split(lines.Text(), "\t"))
	}
}
