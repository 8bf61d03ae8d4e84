#include "log/server/admin/partition_queries.h"

#include "log/format/protocol/error_codes.h"
#include "log/format/record/batch_decoder.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

namespace weir::log::admin {
namespace {

using FetchedPartition = protocol::FetchResponse::Partition;

// The positions in `items` by partition. Of two that name the same one, the first is kept.
template <class Items, class NameOf>
std::map<TopicPartition, std::size_t> index_by_name(const Items& items, const NameOf& name_of) {
  std::map<TopicPartition, std::size_t> index;
  for (std::size_t i = 0; i < items.size(); ++i) {
    index.emplace_hint(index.end(), name_of(items[i]), i);
  }
  return index;
}

const TopicPartition& name_of_state(const PartitionState* state) {
  return state->name;
}

Result<Offset> listed_offset(const protocol::ListOffsetsResponse::Partition& listed) {
  switch (listed.error_code) {
    case protocol::error::kNotLeaderOrFollower:
    case protocol::error::kLeaderNotAvailable:
    case protocol::error::kOffsetNotAvailable:
      return Error(Errc::kUnavailable, "the leader is changing");
    case protocol::error::kKafkaStorageError:
      return Error(Errc::kIo, "its leader reports a storage error; see the log of that node");
    default:
      WEIR_TRY(check_code(listed.error_code, {}, "list its offsets"));
  }
  if (listed.offset < 0) {
    return Error(Errc::kUnavailable, "its leader reports no offset");
  }
  return Offset(listed.offset);
}

// Follows the aborted transactions of a fetch response through its batches.
class AbortedProducers {
 public:
  explicit AbortedProducers(const FetchedPartition& fetched) {
    if (fetched.aborted_transactions) {
      for (const auto& one : *fetched.aborted_transactions) {
        open_.emplace(one.producer_id, one.first_offset);
      }
    }
  }

  // Requires: called for each batch in order.
  bool hides(const BatchHeader& batch) {
    const auto first = open_.lower_bound({batch.producer_id.value(), 0});
    const bool is_aborted = batch.is_transactional() && first != open_.end() &&
                            first->first == batch.producer_id.value() &&
                            first->second <= batch.base_offset.value();
    if (is_aborted && batch.is_control()) {
      open_.erase(first);
    }
    return is_aborted || batch.is_control();
  }

 private:
  std::set<std::pair<std::int64_t, std::int64_t>> open_;  // producer id, first offset
};

// The first record at or after `from`, or else the end of the whole batches.
Result<NextRecord> first_record(const FetchedPartition& fetched, ByteView bytes, Offset from) {
  AbortedProducers aborted(fetched);
  while (bytes.size() >= kBatchHeaderBytes) {
    WEIR_TRY_ASSIGN(const BatchHeader header, read_batch_header(bytes));
    if (header.size_bytes() > bytes.size()) {
      break;
    }
    const ByteView batch = bytes.substr(0, header.size_bytes());
    bytes.remove_prefix(batch.size());
    if (!aborted.hides(header)) {
      RecordViews records;
      SharedBytes decompressed;
      WEIR_TRY(verify_batch(batch));
      WEIR_TRY(decode_records(header, batch, {}, records, decompressed));
      const auto found = std::ranges::lower_bound(records, from, {}, &RecordView::offset);
      if (found != records.end()) {
        return NextRecord{found->offset, found->timestamp};
      }
    }
    from = std::max(from, header.next_offset());
  }
  return NextRecord{from};
}

// One position on its way to the next record.
struct Probe {
  const TopicPartition* name = nullptr;
  Offset offset;
  std::optional<NextRecord>* result = nullptr;
  bool has_failed = false;

  bool is_open() const { return !has_failed && !result->has_value(); }
};

void advance_probe(Probe& probe, const FetchedPartition& fetched, IsolationLevel isolation) {
  std::string bytes;
  for (const SharedSlice& slice : fetched.records.slices) {
    bytes += slice.bytes;
  }
  const Result<NextRecord> next = first_record(fetched, bytes, probe.offset);
  probe.has_failed = fetched.error_code != protocol::error::kNone || !next.ok();
  if (probe.has_failed) {
    return;
  }
  probe.offset = next->offset;
  const Offset end(isolation == IsolationLevel::kReadCommitted ? fetched.last_stable_offset
                                                               : fetched.high_watermark);
  if (next->timestamp || probe.offset >= end) {
    *probe.result = *next;
  }
}

// A server returns a batch that exceeds the limit only for the first partition of a response.
Status fetch_probes(ServerSession& server, std::span<Probe> probes, IsolationLevel isolation) {
  constexpr std::int16_t kLastVersionWithNames = 12;
  constexpr std::int32_t kPartitionBytes = 4096;
  protocol::FetchRequest request{
      .max_bytes = kPartitionBytes * static_cast<std::int32_t>(probes.size()),
      .isolation_level =
          isolation == IsolationLevel::kReadCommitted ? std::int8_t{1} : std::int8_t{0}};
  const auto index = index_by_name(probes, [](const Probe& probe) { return *probe.name; });
  for (const auto& [name, i] : index) {
    if (request.topics.empty() || request.topics.back().topic != name.topic) {
      request.topics.push_back({.topic = name.topic});
    }
    request.topics.back().partitions.push_back({.partition = name.partition.value(),
                                                .fetch_offset = probes[i].offset.value(),
                                                .partition_max_bytes = kPartitionBytes});
  }
  const std::int16_t version =
      std::min(server.version_of(protocol::FetchRequest::kInfo), kLastVersionWithNames);
  WEIR_TRY_ASSIGN(const auto response,
                  server.call_version<protocol::FetchResponse>(request, version));
  for (const auto& topic : response.responses) {
    for (const FetchedPartition& fetched : topic.partitions) {
      const auto found = index.find({topic.topic, PartitionId(fetched.partition_index)});
      if (found != index.end()) {
        advance_probe(probes[found->second], fetched, isolation);
      }
    }
  }
  return {};
}

}  // namespace

Result<std::vector<Result<Offset>>> query_offsets(ServerSession& server,
                                                  LogSurvey::Partitions partitions,
                                                  SurveyedOffset which) {
  // The timestamps that name an offset.
  const Timestamp spec = which == SurveyedOffset::kHighWatermark ? -1
                         : which == SurveyedOffset::kLogStart    ? -2
                                                                 : -4;
  const auto index = index_by_name(partitions, name_of_state);
  protocol::ListOffsetsRequest request{.timeout_ms = server.server_timeout_ms()};
  for (const auto& [name, i] : index) {
    if (request.topics.empty() || request.topics.back().name != name.topic) {
      request.topics.push_back({.name = name.topic});
    }
    request.topics.back().partitions.push_back(
        {.partition_index = name.partition.value(), .timestamp = spec});
  }
  WEIR_TRY_ASSIGN(const auto response, server.call(request));
  std::vector<Result<Offset>> offsets(partitions.size(),
                                      Error(Errc::kUnavailable, "not in the response"));
  for (const auto& topic : response.topics) {
    for (const auto& listed : topic.partitions) {
      const auto found = index.find({topic.name, PartitionId(listed.partition_index)});
      if (found != index.end()) {
        offsets[found->second] = listed_offset(listed);
      }
    }
  }
  return offsets;
}

Result<std::vector<TopicSetting>> query_topic_settings(ServerSession& server,
                                                       const std::string& topic) {
  constexpr std::int8_t kTopicResourceType = 2;
  constexpr std::int8_t kTopicConfigSource = 1;
  protocol::DescribeConfigsRequest request;
  request.resources.push_back({kTopicResourceType, topic, std::nullopt});
  WEIR_TRY_ASSIGN(const auto response, server.call(request));
  std::vector<TopicSetting> settings;
  for (const auto& result : response.results) {
    WEIR_TRY(check_code(result.error_code, result.error_message,
                        fmt::format("read the settings of topic {}", topic)));
    for (const auto& config : result.configs) {
      settings.push_back({config.name, config.value.value_or(""), "",
                          config.config_source == kTopicConfigSource ? SettingSource::kTopic
                                                                     : SettingSource::kDefault,
                          ""});
    }
  }
  std::ranges::sort(settings, {}, &TopicSetting::name);
  return settings;
}

// Small batches and markers are read for many partitions at once, and the rest one by one.
std::vector<std::optional<NextRecord>> query_next_records(ServerSession& server,
                                                          std::span<const ReadPosition> positions,
                                                          IsolationLevel isolation,
                                                          MonotonicTime deadline) {
  constexpr std::size_t kChunk = 200;
  std::vector<std::optional<NextRecord>> results(positions.size());
  std::vector<Probe> probes;
  probes.reserve(positions.size());
  for (std::size_t i = 0; i < positions.size(); ++i) {
    probes.push_back({&positions[i].partition->name, positions[i].offset, &results[i]});
  }
  const auto fetch = [&](std::span<Probe> some) {
    return system_clock().monotonic() < deadline && fetch_probes(server, some, isolation).ok();
  };
  for (std::size_t first = 0; first < probes.size(); first += kChunk) {
    const auto chunk = std::span(probes).subspan(first, std::min(kChunk, probes.size() - first));
    if (!fetch(chunk)) {
      return results;
    }
    for (Probe& probe : chunk) {
      // A fetch without progress is that of a tiered record, which a later call finds downloaded.
      for (Offset before = kNoOffset; probe.is_open() && probe.offset != before;) {
        before = probe.offset;
        if (!fetch({&probe, 1})) {
          return results;
        }
      }
    }
  }
  return results;
}

}  // namespace weir::log::admin
