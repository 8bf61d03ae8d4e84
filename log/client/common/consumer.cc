#include "log/client/common/commit_queue.h"
#include "log/client/common/consumer_growth.h"
#include "log/client/common/fetches.h"
#include "log/client/common/membership.h"
#include "log/client/common/offset_reset.h"

#include <weir/log/consumer.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

namespace weir::log {
namespace {

constexpr Duration kTimeoutMax = std::chrono::hours(24 * 365);
// How often a waiting poll() looks whether partitions came or went.
constexpr Duration kGroupInterval = std::chrono::milliseconds(500);
constexpr Duration kWaitMin = std::chrono::milliseconds(10);
// Between two questions for an offset that an open transaction may change.
constexpr Duration kUnstableRetry = std::chrono::milliseconds(50);

}  // namespace

std::size_t ConsumerRecords::count() const {
  std::size_t count = 0;
  for (const ConsumerBatch& batch : batches_) {
    count += batch.records.size();
  }
  return count;
}

Result<std::unique_ptr<Consumer>> Consumer::open(Backend& backend, ConsumerOptions options) {
  WEIR_TRY(Fetches::check_process_of(backend));
  WEIR_TRY_ASSIGN(const OffsetReset reset, OffsetReset::parse(options.auto_offset_reset));
  if (options.poll_records_max == 0) {
    return Error(Errc::kInvalidConfig, "max.poll.records is 0; set it to at least 1");
  }
  SourceOptions source_options;
  source_options.poll_bytes_max = options.poll_bytes_max;
  source_options.partition_bytes_max = options.partition_bytes_max;
  source_options.check_crcs = options.check_crcs;
  source_options.read_committed = options.isolation_level == IsolationLevel::kReadCommitted;
  WEIR_TRY_ASSIGN(std::unique_ptr<RecordSource> source, backend.make_source(source_options));
  std::unique_ptr<Group> group;
  if (!options.group_id.empty()) {
    GroupOptions group_options;
    group_options.client_id = options.client_id;
    group_options.instance_id = options.instance_id;
    group_options.assignors = options.assignors;
    group_options.session_timeout = options.session_timeout;
    group_options.max_poll_interval = options.max_poll_interval;
    WEIR_TRY_ASSIGN(group, backend.make_group_member(options.group_id, group_options));
    group->set_waker([source = source.get()] { source->wakeup(); });
  }
  return std::unique_ptr<Consumer>(
      new Consumer(backend, std::move(options), reset, std::move(source), std::move(group)));
}

Consumer::Consumer(Backend& backend, ConsumerOptions options, const OffsetReset& reset,
                   std::unique_ptr<RecordSource> source, std::unique_ptr<Group> group)
    : backend_(backend),
      options_(std::move(options)),
      clock_(options_.clock != nullptr ? *options_.clock : system_clock()),
      reset_(std::make_unique<const OffsetReset>(reset)),
      source_(std::move(source)),
      group_(std::move(group)),
      commits_(group_ ? std::make_unique<CommitQueue>(*group_) : nullptr),
      fetches_(std::make_unique<Fetches>(*source_)),
      growth_(std::make_unique<ConsumerGrowth>(
          backend_, options_, *fetches_, topics_,
          [this](const TopicPartition& partition) { return committed(partition); })),
      next_auto_commit_(clock_.monotonic() + options_.auto_commit_interval) {}

// A forked child must not leave the parent's group, and cannot join its threads.
Consumer::~Consumer() {
  if (!fetches_->check_attended().ok()) {
    std::ignore = std::tuple(source_.release(), group_.release(), commits_.release(),
                             growth_.release(), membership_.release());
  }
}

Status Consumer::check_open() const {
  WEIR_TRY(fetches_->check_process());
  if (closed_) {
    return Error(Errc::kClosed, options_.group_id.empty()
                                    ? std::string("the consumer was closed; open another")
                                    : fmt::format("the consumer of group {} was closed; open "
                                                  "another",
                                                  options_.group_id));
  }
  return {};
}

Status Consumer::check_group(const char* action) const {
  WEIR_TRY(check_open());
  if (!group_) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("a consumer without group.id cannot {}; set one", action));
  }
  return {};
}

Status Consumer::assign(const std::vector<TopicPartition>& partitions) {
  WEIR_TRY(check_open());
  if (membership_) {
    return Error(Errc::kInvalidArgument,
                 "the consumer is subscribed to topics; unsubscribe() before assign()");
  }
  auto_commit_now().ignore("it was logged");
  return fetches_->assign(partitions);
}

Status Consumer::assign_topic(const std::string& topic) {
  WEIR_TRY(check_open());
  WEIR_TRY_ASSIGN(const TopicDescription description, backend_.admin().describe_topic(topic));
  std::vector<TopicPartition> partitions;
  partitions.reserve(static_cast<std::size_t>(description.partitions));
  for (std::int32_t i = 0; i < description.partitions; ++i) {
    partitions.push_back({topic, PartitionId(i)});
  }
  return assign(partitions);
}

Status Consumer::subscribe(std::vector<std::string> topics, GroupListener* listener) {
  WEIR_TRY(check_group("subscribe"));
  if (topics.empty()) {
    return unsubscribe();
  }
  if (!membership_ && !fetches_->all().empty()) {
    return Error(Errc::kInvalidArgument,
                 "partitions were assigned to the consumer; unsubscribe() before subscribe()");
  }
  commits_->drain();
  std::unique_ptr<Membership> before = std::exchange(
      membership_, std::make_unique<Membership>(
                       *fetches_, listener, [this] { auto_commit_now().ignore("it was logged"); }));
  if (Status joined = group_->join(topics, "", *membership_); !joined.ok()) {
    membership_ = std::move(before);
    return joined;
  }
  topics_ = std::move(topics);
  return {};
}

Status Consumer::unsubscribe() {
  WEIR_TRY(check_open());
  Status stopped = stop_reading();
  growth_->forget();
  return stopped;
}

Status Consumer::stop_reading() {
  if (!membership_) {
    auto_commit_now().ignore("it was logged");
    return fetches_->assign({});
  }
  membership_->revoke_all();
  commits_->drain();
  Status left = group_->leave();
  membership_.reset();
  topics_.clear();
  return left;
}

Status Consumer::close() {
  WEIR_TRY(fetches_->check_process());
  if (closed_) {
    return {};
  }
  Status committed = auto_commit_now();
  Status stopped = stop_reading();
  if (commits_) {
    commits_->drain();
    commits_->run_callbacks();
  }
  closed_ = true;
  return committed.ok() ? std::move(stopped) : std::move(committed);
}

std::vector<TopicPartition> Consumer::assignment() const {
  std::vector<TopicPartition> partitions;
  for (const Fetches::Assigned& assigned : fetches_->all()) {
    partitions.push_back(*assigned.name);
  }
  return partitions;
}

Result<GroupMetadata> Consumer::group_metadata() const {
  WEIR_TRY(check_group("provide group metadata"));
  return group_->metadata();
}

void Consumer::wakeup() {
  woken_.store(true, std::memory_order_release);
  source_->wakeup();
}

// While a commit is under way its thread has the group; the next look is soon enough.
Status Consumer::poll_group() {
  if (!membership_ || !commits_->idle()) {
    return {};
  }
  WEIR_TRY(group_->poll());
  return membership_->take_failure();
}

// How long to wait for records before something else is due.
Duration Consumer::wait_limit(Duration left) const {
  Duration limit = left;
  if (membership_) {
    limit = std::min(limit, kGroupInterval);
  }
  if (commits_automatically()) {
    limit = std::min(limit, std::max(kWaitMin, next_auto_commit_ - clock_.monotonic()));
  }
  return std::max(growth_->limit(limit), Duration::zero());
}

Result<ConsumerRecords> Consumer::poll(Duration timeout) {
  WEIR_TRY(check_open());
  if (!membership_ && fetches_->all().empty()) {
    return Error(Errc::kInvalidArgument,
                 "the consumer has no partitions; assign() partitions or subscribe() to topics");
  }
  if (commits_) {
    commits_->run_callbacks();
  }
  // A wait is real time, whatever the clock of the commits says.
  const MonotonicTime deadline = system_clock().monotonic() + std::min(timeout, kTimeoutMax);
  bool retried = false;
  for (;;) {
    WEIR_TRY(poll_group());
    growth_->watch();
    auto_commit_if_due();
    const Status found = find_positions();
    // An open transaction decides where its reader goes on; what has a position is read meanwhile.
    const bool unstable = !found.ok() && found.error().code() == Errc::kUnstableOffset;
    WEIR_TRY(unstable ? Status() : found);
    WEIR_TRY(growth_->update());
    if (woken_.exchange(false, std::memory_order_acq_rel)) {
      return ConsumerRecords();
    }
    std::vector<ConsumerBatch> batches = fetches_->take(options_.poll_records_max);
    if (!batches.empty()) {
      return ConsumerRecords(std::move(batches));
    }
    const Status failure = fetches_->failure();
    const Duration left = failure.ok() ? deadline - system_clock().monotonic() : Duration::zero();
    WEIR_TRY_ASSIGN(const bool moved,
                    fetch(wait_limit(unstable ? std::min(left, kUnstableRetry) : left)));
    batches = fetches_->take(options_.poll_records_max);
    if (!batches.empty()) {
      return ConsumerRecords(std::move(batches));
    }
    if (!failure.ok()) {
      return failure.error();
    }
    if (left <= Duration::zero() &&
        (std::exchange(retried, true) || !(moved || growth_->look_again()))) {
      return ConsumerRecords();
    }
  }
}

Status Consumer::poll_each(
    Duration timeout, const std::function<Status(const TopicPartition&, const RecordView&)>& take) {
  WEIR_TRY(take_rejection());
  WEIR_TRY_ASSIGN(const ConsumerRecords records, poll(timeout));
  bool took_any = false;
  Status outage;
  std::set<TopicPartition> waiting;
  for (const ConsumerBatch& batch : records.batches()) {
    if (rejected_.contains(*batch.partition) || waiting.contains(*batch.partition)) {
      continue;
    }
    for (const RecordView& record : batch.records) {
      const Status taken = take(*batch.partition, record);
      if (!taken.ok()) {
        const std::uint32_t index = *fetches_->find(*batch.partition);
        WEIR_TRY(fetches_->seek(index, record.offset, batch.leader_epoch));
        fetches_->at(index).topic_id = batch.block->topic_id;
        if (is_retriable(taken.error().code()) || taken.error().code() == Errc::kUnauthorized) {
          outage = taken;
          waiting.insert(*batch.partition);
          break;
        }
        fetches_->at(index).failure =
            Error(taken.error().code(),
                  fmt::format("{}; to skip the record, seek to offset {}", taken.error().message(),
                              record.offset.next().value()));
        rejected_.insert(*batch.partition);
        break;
      }
      took_any = true;
    }
  }
  WEIR_TRY(took_any ? Status() : take_rejection());
  return took_any ? Status() : outage;
}

// poll() repeats a partition's failure only when it has no records, which on a busy topic is never.
Status Consumer::take_rejection() {
  while (!rejected_.empty()) {
    const std::optional<std::uint32_t> index = fetches_->find(*rejected_.begin());
    rejected_.erase(rejected_.begin());
    if (index && !fetches_->at(*index).paused) {
      WEIR_TRY(fetches_->at(*index).failure);
    }
  }
  return {};
}

Result<bool> Consumer::fetch(Duration timeout) {
  WEIR_TRY_ASSIGN(std::vector<RecordBlock> blocks, source_->poll(timeout));
  bool moved = false;
  Status failure;
  for (RecordBlock& block : blocks) {
    const std::uint32_t index = block.assignment;
    const Status status = block.status.ok() ? fetches_->add(std::move(block)) : block.status;
    if (status.ok()) {
      continue;
    }
    // Everything else of this fetch is kept before the error is told.
    if (Status recovered = recover_position(index, status.error()); recovered.ok()) {
      moved = true;
    } else if (failure.ok()) {
      failure = std::move(recovered);
    }
  }
  if (!failure.ok()) {
    return failure.error();
  }
  return moved;
}

Status Consumer::recover_position(std::uint32_t index, const Error& error) {
  Fetches::Assigned& assigned = fetches_->at(index);
  if (error.code() == Errc::kUnknownTopic && membership_) {
    // The group tells that the partition is lost, unless the topic is back before a remote group
    // has noticed. Then the partition starts as if it had just been assigned.
    if (backend_.is_shared()) {
      fetches_->seek_later(index, *reset_);
      assigned.start.reset();
    }
    return {};
  }
  if (error.code() != Errc::kOffsetOutOfRange || reset_->kind == OffsetReset::Kind::kNone) {
    assigned.failure =
        error.code() == Errc::kOffsetOutOfRange
            ? Error(error.code(),
                    fmt::format("{}; auto.offset.reset is none: set it to earliest or latest, or "
                                "seek",
                                error.message()))
            : error;
    assigned.fetched.clear();
    return assigned.failure;
  }
  const Offset lost = assigned.position;
  if (Status reset = reset_position(index, error.message()); !reset.ok()) {
    // The source is silent after an error. A seek makes it repeat the error, and so this reset.
    const Uuid topic_id = assigned.topic_id;
    WEIR_TRY(fetches_->seek(index, lost, assigned.leader_epoch));
    assigned.topic_id = topic_id;
    return reset;
  }
  WEIR_WARN(
      "position was outside the log partition={} group={} position={} records_gone={} "
      "continues_at={}",
      assigned.name->to_string(), options_.group_id, lost.value(),
      std::max<std::int64_t>(0, assigned.position.value() - lost.value()),
      assigned.position.value());
  return {};
}

Status Consumer::find_positions() {
  std::vector<std::uint32_t> unset;
  for (std::uint32_t i = 0; i < fetches_->all().size(); ++i) {
    if (fetches_->at(i).position == kNoOffset) {
      unset.push_back(i);
    }
  }
  return find_positions(unset);
}

Status Consumer::find_positions(std::span<const std::uint32_t> indices) {
  if (indices.empty()) {
    return {};
  }
  std::vector<TopicPartition> names;
  for (const std::uint32_t index : indices) {
    names.push_back(*fetches_->at(index).name);
  }
  std::vector<std::optional<CommittedOffset>> committed(names.size());
  if (group_) {
    commits_->drain();
    WEIR_TRY_ASSIGN(committed, options_.isolation_level == IsolationLevel::kReadCommitted
                                   ? group_->committed_stable(names)
                                   : group_->committed(names));
  }
  Status failure;
  for (std::size_t i = 0; i < indices.size(); ++i) {
    Fetches::Assigned& assigned = fetches_->at(indices[i]);
    Status found = find_position(indices[i], committed[i]);
    if (found.ok() || (membership_ && found.error().code() == Errc::kUnknownTopic)) {
      continue;  // the group tells that the partition is lost
    }
    if (assigned.failure.ok() && failure.ok()) {
      failure = found;
    }
    assigned.failure = std::move(found);
  }
  return failure;
}

Status Consumer::find_position(std::uint32_t index,
                               const std::optional<CommittedOffset>& committed) {
  if (fetches_->at(index).start) {
    return reset_position(index, "");
  }
  if (committed) {
    return start_at_committed(index, *committed);
  }
  if (reset_->kind != OffsetReset::Kind::kEarliest) {
    WEIR_TRY_ASSIGN(const bool is_new, growth_->is_new(*fetches_->at(index).name));
    if (is_new) {
      fetches_->at(index).start = OffsetReset{OffsetReset::Kind::kEarliest, {}};
    }
  }
  return reset_position(index, "no offset is committed");
}

Status Consumer::start_at_committed(std::uint32_t index, const CommittedOffset& committed) {
  Fetches::Assigned& assigned = fetches_->at(index);
  assigned.committed = committed.offset;
  if (committed.leader_epoch != kNoLeaderEpoch) {
    WEIR_TRY_ASSIGN(const std::optional<Offset> end,
                    backend_.admin().epoch_end_offset(*assigned.name, committed.leader_epoch));
    if (end && *end < committed.offset) {
      const std::string what = fmt::format(
          "offset {} of {} was committed in leader epoch {}, which ended at {}: the log lost the "
          "records between",
          committed.offset.value(), assigned.name->to_string(), committed.leader_epoch.value(),
          end->value());
      if (reset_->kind == OffsetReset::Kind::kNone) {
        return Error(Errc::kOffsetOutOfRange,
                     what + "; auto.offset.reset is none: set it to earliest or latest, or seek");
      }
      WEIR_WARN("{} group={} continues_at={}", what, options_.group_id, end->value());
      return fetches_->seek(index, *end, committed.leader_epoch);
    }
  }
  return fetches_->seek(index, committed.offset, committed.leader_epoch);
}

Status Consumer::reset_position(std::uint32_t index, const std::string& why) {
  Fetches::Assigned& assigned = fetches_->at(index);
  const OffsetReset& reset = assigned.start ? *assigned.start : *reset_;
  if (reset.kind == OffsetReset::Kind::kNone) {
    return Error(Errc::kOffsetOutOfRange,
                 fmt::format("{} of group '{}': {} and auto.offset.reset is none; set it to "
                             "earliest or latest, or seek",
                             assigned.name->to_string(), options_.group_id, why));
  }
  WEIR_TRY_ASSIGN(const ResetPosition found,
                  find_reset_position(backend_.admin(), *assigned.name, reset, clock_,
                                      options_.isolation_level));
  return fetches_->seek(index, found.offset, found.leader_epoch);
}

}  // namespace weir::log
