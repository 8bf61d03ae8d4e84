// A member of a share group, with franz-go (README.md).
package main

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func shareMain(bootstrap, group, topic, mode string) {
	var outcomes sync.Map // by partition: whether every acknowledgement of this round has succeeded
	client := must(kgo.NewClient(kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.ShareGroup(group),
		kgo.ConsumeTopics(topic), kgo.FetchMaxWait(200*time.Millisecond), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			for _, result := range results {
				if result.Err != nil {
					outcomes.Store(result.Partition, false)
				} else {
					outcomes.LoadOrStore(result.Partition, true)
				}
			}
		})))
	for {
		records := client.PollFetches(ctx).Records()
		for _, record := range records {
			emit("delivered", string(record.Value), fmt.Sprint(record.DeliveryCount()))
		}
		if mode == "hang" && len(records) > 0 {
			time.Sleep(time.Hour)
		}
		outcomes.Clear()
		for _, record := range records {
			if strings.HasPrefix(string(record.Value), "bad") {
				record.Ack(kgo.AckRelease)
			} else {
				record.Ack(kgo.AckAccept)
			}
		}
		check(client.FlushAcks(ctx))
		for _, record := range records {
			if succeeded, _ := outcomes.Load(record.Partition); succeeded == true {
				emit("confirmed", string(record.Value))
			} else {
				emit("unconfirmed", string(record.Value))
			}
		}
	}
}
