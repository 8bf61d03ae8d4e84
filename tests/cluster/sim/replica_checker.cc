#include "tests/cluster/sim/replica_checker.h"

#include <algorithm>

namespace weir::log::sim {
namespace {

constexpr std::size_t kReadBytes = 1U << 20U;

// Calls `take` for the records of the batches in [from, to). Returns how far it could read.
Offset read_records(Partition& log, Offset from, Offset to,
                    const std::function<void(LoggedRecord)>& take) {
  while (from < to) {
    const Result<FetchResult> read = log.read(from, kReadBytes, FetchIsolation::kLogEnd);
    if (!read.ok() || read->next_offset <= from) {
      return from;
    }
    for (const FetchedBatch& batch : read->batches) {
      if (batch.header.next_offset() > to || !is_intact(batch.bytes.bytes)) {
        return from;
      }
      for (LoggedRecord& record : records_of(batch.bytes.bytes, from)) {
        take(std::move(record));
      }
    }
    from = read->next_offset;
  }
  return from;
}

// A reader of `records` must see each transaction end as it did, and no value that was replaced.
void check_answers(Simulation& simulation, const PartitionHistory& partition,
                   const std::vector<LoggedRecord>& records, const std::string& who) {
  const auto counts = [&](const LoggedRecord& record) {
    return !record.marker && partition.outcome_at(record.offset) == Outcome::kCommitted;
  };
  std::map<std::string, const LoggedRecord*> served;
  std::map<ProducerId, std::vector<const LoggedRecord*>> open;
  for (const LoggedRecord& record : records) {
    if (record.marker) {
      for (const LoggedRecord* ended : std::exchange(open[record.producer], {})) {
        WEIR_SIM_CHECK(simulation, partition.outcome_at(ended->offset) == *record.marker,
                       "a transaction ends alike on every replica", "{}: {} ends {} with {}",
                       partition.name.to_string(), who, ended->to_string(), record.to_string());
      }
    } else if (record.is_transactional) {
      open[record.producer].push_back(&record);
    }
    if (counts(record)) {
      served[record.key] = &record;
    }
  }
  for (const LoggedRecord& record : partition.records()) {
    const auto found = served.find(record.key);
    WEIR_SIM_CHECK(simulation,
                   found == served.end() || found->second->value.empty() || !counts(record) ||
                       record.offset <= found->second->offset,
                   "no replica serves a deleted key", "{}: {} has {} but not {}",
                   partition.name.to_string(), who, found->second->to_string(), record.to_string());
  }
}

}  // namespace

void check_candidates(Simulation& simulation, PartitionHistory& partition) {
  if (partition.may_have_lost || partition.is_deleted) {
    return;
  }
  for (const NodeIds* nodes : {&partition.state.isr, &partition.state.elr}) {
    for (const NodeId node : *nodes) {
      const auto seen = partition.durable.find(node);
      const Offset end = seen == partition.durable.end() ? Offset(0) : seen->second;
      WEIR_SIM_CHECK(simulation, end >= partition.high_watermark,
                     "every in-sync or eligible replica has all committed records",
                     "{}: node {} ends at {}, the high watermark is {}, ISR {}, ELR {}",
                     partition.name.to_string(), node, end.value(),
                     partition.high_watermark.value(), partition.state.isr, partition.state.elr);
    }
  }
}

void ReplicaChecker::observe(SimNode& node) {
  if (life_ != node.life()) {
    life_ = node.life();
    applied_ = kNoOffset;
    watched_.clear();
  }
  if (!node.has_started_quorum()) {
    return;
  }
  for (Watched& watched : watched_) {
    const std::shared_ptr<ReplicaView> view = watched.view.lock();
    lacks_views_ = lacks_views_ || view == nullptr || !view->health().ok();
  }
  const Offset applied = node.cluster().quorum().applied_offset();
  if ((lacks_views_ || applied != applied_) && !node.disk().power_is_off()) {
    applied_ = applied;
    find_replicas(node);
  }
  for (Watched& watched : watched_) {
    if (const std::shared_ptr<Partition> log = watched.log.lock()) {
      check(node, watched, *log);
    }
  }
}

void ReplicaChecker::find_replicas(SimNode& node) {
  using Hosted = std::vector<std::pair<TopicPartition, Uuid>>;
  const Hosted hosted = node.directory().metadata().read([&](const MetadataImage& image) {
    Hosted found;
    for (const auto& [name, topic] : image.topics()) {
      std::int32_t index = 0;
      for (const PartitionImage& partition : image.partitions(topic.id)) {
        if (has_node(partition.replicas, node.id())) {
          found.emplace_back(TopicPartition{name, PartitionId(index)}, topic.id);
        }
        ++index;
      }
    }
    return found;
  });
  std::erase_if(watched_, [&](const Watched& watched) {
    return std::ranges::none_of(hosted, [&](const auto& one) {
      return one.second == watched.partition->topic_id && one.first == watched.partition->name;
    });
  });
  lacks_views_ = false;
  for (const auto& [name, topic_id] : hosted) {
    watch(node, name, topic_id);
  }
}

void ReplicaChecker::watch(SimNode& node, const TopicPartition& name, const Uuid& topic_id) {
  PartitionHistory* partition = history_.find(name);
  if (partition == nullptr || partition->topic_id != topic_id) {
    return;  // deleted
  }
  auto watched = std::ranges::find(watched_, partition, &Watched::partition);
  if (watched != watched_.end()) {
    if (const auto view = watched->view.lock(); view != nullptr && view->health().ok()) {
      return;
    }
  }
  const Result<std::shared_ptr<ReplicaView>> view = node.cluster().replicas().view(name);
  if (!view.ok() || !(*view)->health().ok() || (*view)->options().topic_id != topic_id) {
    lacks_views_ = true;
    return;
  }
  const Result<std::shared_ptr<Partition>> log = node.directory().partition(name);
  if (!log.ok()) {
    return;
  }
  if (watched == watched_.end()) {
    watched = watched_.insert(watched, {.partition = partition});
  }
  if (watched->log.lock() != *log) {
    *watched = {.partition = partition, .log = *log, .durable = kNoOffset};
    if (const auto before = partition->durable.find(node.id());
        !partition->is_durable && before != partition->durable.end()) {
      Offset& end = partition->end_before_restart[node.id()];
      end = std::max(end, before->second);
    }
  }
  watched->view = *view;
  if ((*view)->is_leader()) {
    const LeaderEpoch epoch = (*view)->offsets().leader_epoch;
    const auto elected = partition->leaders.find(epoch);
    WEIR_SIM_CHECK(simulation_, elected != partition->leaders.end() && elected->second == node.id(),
                   "only the elected replica leads in an epoch", "{}: node {} leads in epoch {}",
                   name.to_string(), node.id(), epoch.value());
  }
}

void ReplicaChecker::check(SimNode& node, Watched& watched, Partition& log) {
  const PartitionOffsets offsets = log.offsets();
  const Offset durable = log.durable_end();
  if (durable == watched.durable && offsets.log_end == watched.offsets.log_end &&
      offsets.high_watermark == watched.offsets.high_watermark &&
      offsets.log_start == watched.offsets.log_start) {
    return;
  }
  PartitionHistory& partition = *watched.partition;
  notice_recopy(node.id(), watched, offsets);
  PartitionOffsets served = offsets;
  if (log.options().settings.cleanup.is_tiered) {
    served.log_start = node.directory().tiering().view(log.shared_from_this())->offsets().log_start;
  }
  check_offsets(node.id(), watched, served);
  watched.offsets = offsets;
  watched.durable = partition.durable[node.id()] = durable;
  if (partition.may_have_lost || partition.is_deleted) {
    return;
  }
  Kept& kept = kept_[&partition];
  WEIR_SIM_CHECK(simulation_,
                 offsets.log_end >= kept.end || kept.directory != node.directory().directory_id() ||
                     !partition.is_durable || partition.was_reassigned,
                 "a replica keeps the committed records that it reported as durable",
                 "{}: node {} ends at {} instead of {}", partition.name.to_string(), node.id(),
                 offsets.log_end.value(), kept.end.value());
  kept = {node.directory().directory_id(), std::min(durable, offsets.high_watermark)};
  if (offsets.high_watermark > partition.high_watermark) {
    partition.high_watermark = offsets.high_watermark;
    const auto holders = std::ranges::count_if(partition.durable, [&](const auto& one) {
      const auto lost = partition.end_before_restart.find(one.first);
      return one.second >= offsets.high_watermark ||
             (lost != partition.end_before_restart.end() && lost->second >= offsets.high_watermark);
    });
    WEIR_SIM_CHECK(simulation_, static_cast<std::size_t>(holders) >= partition.lowest_min_isr,
                   "a record is committed only when min.insync.replicas replicas have it",
                   "{}: node {} commits up to {}, which {} replicas have",
                   partition.name.to_string(), node.id(), offsets.high_watermark.value(), holders);
  }
  check_candidates(simulation_, partition);
  verify(node.id(), watched, log);
}

void ReplicaChecker::notice_recopy(NodeId node, Watched& watched, const PartitionOffsets& offsets) {
  const PartitionHistory& partition = *watched.partition;
  if (!partition.expires_deletions || has_node(partition.state.isr, node) ||
      has_node(partition.state.elr, node)) {
    return;
  }
  // The high watermark is reset first, and the disk can fail before the log is emptied.
  if (offsets.high_watermark == Offset(0)) {
    watched.offsets.high_watermark = Offset(0);
  }
  if (offsets.log_end > Offset(0)) {
    return;
  }
  if (watched.offsets.log_end > Offset(0)) {
    simulation_.count("recopied replicas");
  }
  kept_.erase(&partition);
  watched.offsets = offsets;
  watched.verified = Offset(0);
}

void ReplicaChecker::check_offsets(NodeId node, const Watched& watched,
                                   const PartitionOffsets& offsets) {
  const PartitionHistory& partition = *watched.partition;
  WEIR_SIM_CHECK(
      simulation_,
      offsets.log_start <= offsets.high_watermark && offsets.high_watermark <= offsets.log_end &&
          offsets.last_stable <= offsets.high_watermark,
      "log start and last stable offset <= high watermark <= log end",
      "{}: node {} has {}, {}, {}, {}", partition.name.to_string(), node, offsets.log_start.value(),
      offsets.last_stable.value(), offsets.high_watermark.value(), offsets.log_end.value());
  WEIR_SIM_CHECK(simulation_,
                 offsets.high_watermark >= watched.offsets.high_watermark ||
                     partition.may_have_lost || partition.is_deleted,
                 "a replica's high watermark does not fall", "{}: node {} goes from {} to {}",
                 partition.name.to_string(), node, watched.offsets.high_watermark.value(),
                 offsets.high_watermark.value());
  WEIR_SIM_CHECK(simulation_, offsets.log_start <= partition.deleted_below,
                 "only DeleteRecords moves the log start", "{}: node {} starts at {}",
                 partition.name.to_string(), node, offsets.log_start.value());
  if (offsets.log_end < watched.offsets.log_end) {
    simulation_.count("truncations");
  }
}

// Damaged records are skipped here, and read by audit() after their repair.
void ReplicaChecker::verify(NodeId node, Watched& watched, Partition& log) {
  PartitionHistory& partition = *watched.partition;
  const Offset from = std::max(watched.verified, watched.offsets.log_start);
  const Offset to = watched.offsets.high_watermark;
  if (from < to) {
    const std::string who = fmt::format("node {}", node);
    const Offset reached = read_records(
        log, from, to, [&](const LoggedRecord& record) { partition.witness(record, who); });
    watched.verified = std::max(reached, std::min(to, partition.end()));
  }
}

std::string ReplicaChecker::lag_of(SimNode& node, const PartitionHistory& partition) {
  const Result<std::shared_ptr<ReplicaView>> view = node.cluster().replicas().view(partition.name);
  if (!view.ok()) {
    return view.error().to_string();
  }
  const PartitionOffsets offsets = (*view)->offsets();
  const Offset end = partition.durable.contains(partition.state.leader)
                         ? partition.durable.at(partition.state.leader)
                         : Offset(0);
  if (offsets.log_end == end && offsets.high_watermark == end && offsets.last_stable == end) {
    return {};
  }
  return fmt::format("last stable offset {}, high watermark {}, log end {}, the leader's end {}",
                     offsets.last_stable.value(), offsets.high_watermark.value(),
                     offsets.log_end.value(), end.value());
}

std::optional<std::vector<LoggedRecord>> ReplicaChecker::audit(SimNode& node,
                                                               PartitionHistory& partition) {
  const std::shared_ptr<Partition> log = node.directory().partition(partition.name).value();
  const PartitionOffsets offsets = log->offsets();
  std::vector<LoggedRecord> records;
  const Offset reached =
      read_records(*log, offsets.log_start, offsets.log_end,
                   [&](LoggedRecord record) { records.push_back(std::move(record)); });
  if (reached < offsets.log_end) {
    return std::nullopt;
  }
  if (partition.may_have_lost) {
    return records;
  }
  const std::string who = fmt::format("node {}", node.id());
  std::set<Offset> present;
  for (const LoggedRecord& record : records) {
    partition.witness(record, who);
    present.insert(record.offset);
  }
  for (const LoggedRecord& record : partition.records()) {
    const bool is_there = present.contains(record.offset);
    WEIR_SIM_CHECK(simulation_,
                   is_there || record.offset < offsets.log_start || partition.is_obsolete(record),
                   "every replica ends up with every committed record", "{}: {} lacks {}",
                   partition.name.to_string(), who, record.to_string());
    if (!is_there && record.offset >= offsets.log_start) {
      simulation_.count("compacted records");
    }
  }
  if (!simulation_.has_failed()) {
    check_answers(simulation_, partition, records, who);
  }
  return records;
}

}  // namespace weir::log::sim
