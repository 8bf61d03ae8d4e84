#include "operators/window/window_aggregator.h"

#include "operators/task/store_lateness.h"
#include "operators/task/task_trace.h"

#include <weir/operators/internal/processor_host.h>
#include <weir/state/row_key.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

WindowAggregator::WindowAggregator(const WindowParts& parts)
    : site_(parts.site),
      cache_(parts.cache),
      release_(parts.pauses.declare(
          parts.slot, fmt::format("{}:{}", parts.slot.stores.front(), parts.options.clock_number),
          [this](ByteView cursor, Flow& cause) { emit_closed(cursor, cause); })),
      options_(parts.options),
      shape_(*parts.options.shape),
      input_(parts.input),
      rows_(parts.cache.store()),
      open_from_(parts.open_from),
      host_(parts.host),
      processing_time_(parts.processing_time),
      states_(parts.states),
      bounds_(parts.bounds),
      clock_(parts.clock) {
  if (input_.objects != nullptr) {
    object_ = input_.objects->make_aggregate();
    if (input_.holds_objects && shape_.is_aligned() &&
        (!input_.objects->traits.is_cheap || states_ != nullptr)) {
      decoded_.emplace(site_, *input_.objects, rows(), states_, bounds_);
    }
  }
  if (!emits_on_close()) {
    const bool can_delete = !input_.is_count || shape_.kind == WindowKind::kSession;
    cache_.set_emission(*this, can_delete, parts.sends_old_values);
  }
}

void WindowAggregator::fail(Error error, FailureKind kind) {
  site_.task.fail(std::move(error).with_context("store " + rows().options().name), kind);
  throw_returned(site_.task.status().error());
}

bool WindowAggregator::init() {
  if (open_from_ == kNoTimestamp && !can_lag() && rows_.observed_time() >= 0) {
    // The committed time is gone, as with a deleted input. The last windows have the latest record.
    Timestamp latest = rows_.observed_time();
    if (!shape_.is_processing_time) {
      check(rows_.scan({.from = latest, .includes_expired = true}, [&](const state::TimedRow& row) {
        latest = std::max(latest, row.timestamp);
        return true;
      }));
    }
    open_from_ = shape_.open_from(latest);
  }
  // The committed position outlives a discarded store, and may lie inside one of the new windows.
  if (open_from_ > 0 && shape_.is_aligned() && rows_.observed_time() < 0) {
    if (const Pane pane = shape_.pane_of(open_from_); pane.last_start != open_from_) {
      open_from_ = pane.first_start;
    }
  }
  // With a shorter grace period than in the previous run, windows may expire before their emission.
  if (emits_on_close() || release_.is_paused()) {
    retain_unemitted();
  } else if (rows_.observed_time() < 0) {
    pending_from_ = INT64_MAX;
  }
  return false;
}

bool WindowAggregator::process(ByteView key, Flow& flow) {
  const Timestamp time = window_time(flow);
  if (time < shape_.time_min() || time > kWindowTimeMax) [[unlikely]] {
    site_.task.reject(ErrorStage::kProcessing,
                      Error(Errc::kInvalidTimestamp,
                            fmt::format("store '{}' has no window for timestamp {}; timestamps "
                                        "must be milliseconds since the Unix epoch{}",
                                        rows().options().name, time,
                                        time >= 0 && time < shape_.time_min()
                                            ? ", and not before the offset of starting_at()"
                                            : "")),
                      flow, site_.name);
    return true;
  }
  if (processing_time_ == nullptr && site_.task.refuses_time(flow, rows().options().name)) {
    return true;
  }
  // A record never belongs to a window that its own timestamp closes.
  const Timestamp reached = clock_.admit(time);
  if (reached >= next_close_ && (processing_time_ == nullptr || open_from_ < 0)) {
    advance_time(processing_time_ == nullptr ? reached : 0, flow);
  }
  if (release_.is_paused() && shape_.kind == WindowKind::kSession &&
      time - shape_.size_ms < open_from_) [[unlikely]] {
    release_.finish();  // the record may merge closed sessions
  }
  time_ = std::max(time_, reached);
  is_late_ = false;
  bool is_on_time = true;
  site_.guard(flow, [&] { is_on_time = aggregate(key, flow); });
  // late_to() takes only a record that has missed all its windows.
  if (is_late_ && (is_on_time || !options_.late_topic.has_value())) [[unlikely]] {
    for (std::int64_t i = 0; i < weight(); ++i) {
      site_.task.set_aside(DropReason::kLate, flow, site_.name);
    }
  }
  // One record may add many rows, so a full store cannot wait for the end of the run.
  if (rows().needs_early_commit()) [[unlikely]] {
    site_.task.set_awaits_commit(true);
    site_.task.interrupt();
  }
  return is_on_time;
}

// After a restart, this is all that is known of the operator's time.
Timestamp WindowAggregator::last_closed_at() const {
  return shape_.closes_at(open_from_ -
                          (shape_.kind == WindowKind::kHopping ? shape_.advance_ms : 1));
}

void WindowAggregator::drop_late(Timestamp position, const Flow& flow) {
  for (std::int64_t i = 0; i < weight(); ++i) {
    site_.task.count_drop(DropReason::kLate, flow, site_.name);
  }
  if (std::exchange(is_late_, true)) {
    return;
  }
  const Timestamp closed_at = last_closed_at();
  for (std::int64_t i = 0; i < weight(); ++i) {
    site_.task.late_records().add({LateKind::kWindow, rows().options().name,
                                   std::max(time_, closed_at) - flow.record.timestamp,
                                   shape_.grace_ms});
    note_needed_grace(
        site_.task, rows().options().name,
        std::max(time_, closed_at) - shape_.closes_at(position) + shape_.grace_ms + 1);
  }
}

void WindowAggregator::receive_run(std::span<const RecordView> records, Flow& flow,
                                   std::size_t& progress) {
  constexpr std::size_t kBatch = 32;
  constexpr std::size_t kLoadedTogether = 128;
  for (progress = 0; progress < records.size() && !site_.task.stops_before(progress); ++progress) {
    if (progress % kLoadedTogether == 0 && rows().may_be_checkpointed()) {
      load_rows(records.subspan(progress, std::min(kLoadedTogether, records.size() - progress)));
    }
    if (progress % kBatch == 0 && rows().entries() > kRowsInCpuCache) {
      prefetch(records.subspan(progress, std::min(kBatch, records.size() - progress)));
    }
    receive_raw(records[progress], flow);
  }
}

void WindowAggregator::receive_raw(const RecordView& record, Flow& flow) {
  begin_record(record, flow);
  const auto is_valid = [&](CheckBytes read, NullableBytes bytes, const char* what) {
    return read == nullptr || bytes.is_null() ||
           site_.read(flow, what, [&] { return read(bytes.view()); });
  };
  if (!is_valid(input_.check_key, record.key, "key") ||
      (!flow.is_value_checked && !is_valid(input_.check_value, record.value, "value"))) {
    return;
  }
  if (record.key.is_null()) [[unlikely]] {
    site_.drop(DropReason::kNullKey, flow);
  } else if (record.value.is_null() && !input_.takes_null_values) [[unlikely]] {
    site_.drop(DropReason::kNullValue, flow);
  } else {
    process(record.key.view(), flow);
  }
}

EncodedAggregate WindowAggregator::merge_and_add(std::span<const EncodedAggregate> sessions) {
  if (input_.is_count) {
    std::int64_t count = weight();
    for (const EncodedAggregate& session : sessions) {
      count += count_of(session.value);
    }
    return {add_count({}, count)};
  }
  object_->load({});
  for (const EncodedAggregate& session : sessions) {
    object_->absorb(session);
  }
  object_->add();
  return object_->encode();
}

void WindowAggregator::update(Entry* entry, Timestamp position, const EncodedAggregate& base,
                              Timestamp timestamp, Flow& flow) {
  if (!input_.is_count) {
    input_.types.row = {state::KeyValueStore::key(*entry).substr(sizeof(Timestamp)), position,
                        timestamp};
  }
  if (!cache_.wants_old_value() || !state::KeyValueStore::value(*entry).is_null()) [[likely]] {
    write(entry, position, add(base), timestamp, flow);
    return;
  }
  std::optional<std::string> seed = base.value.to_owned();
  if (!seed.has_value()) {
    object_->load({});
    object_->initialize();
    seed = object_->encode().value.to_owned();
  }
  const EncodedAggregate value = add(base);
  seed_ = std::move(seed);
  write(entry, position, value, timestamp, flow);
  seed_.reset();
}

bool WindowAggregator::update_decoded(Entry* entry, Timestamp position, Timestamp timestamp,
                                      Flow& flow) {
  if (!decoded_.has_value() || (!emits_on_close() && !cache_.is_caching())) {
    return false;
  }
  input_.types.row = {state::KeyValueStore::key(*entry).substr(sizeof(Timestamp)), position,
                      timestamp};
  if (!decoded_->add(entry, timestamp, flow)) {
    return false;
  }
  if (!emits_on_close()) {
    cache_.updated(entry, {}, timestamp, flow);
  }
  return true;
}

void WindowAggregator::merge_deferred(Entry* entry, Timestamp position,
                                      std::span<const AggregateObject* const> aggregates,
                                      Timestamp latest) {
  const ByteView key = state::KeyValueStore::key(*entry).substr(sizeof(Timestamp));
  const EncodedAggregate stored = aggregate_of(*entry);
  if (!stored.value.is_null()) {
    latest = std::max(latest, state::KeyValueStore::timestamp(*entry));
  }
  object_->load(stored);
  for (const AggregateObject* aggregate : aggregates) {
    object_->merge(key, *aggregate);
  }
  const EncodedAggregate merged = encode_held(*object_, {site_, rows(), key});
  bounds_.make_room();
  Flow flow;
  write(entry, position, merged, latest, flow);
}

// An early flush is for results, and no result waits here.
void WindowAggregator::flush_buffered(Timestamp /*stream_time*/, bool early) {
  if (!early) {
    store_held();
  }
}

void WindowAggregator::store_held() {
  if (decoded_.has_value()) {
    decoded_->store_all();
  }
  Flow flow;
  flow.record.timestamp = time_;
  site_.guard(flow, [this] { store_deferred(); });
}

void WindowAggregator::write(Entry* entry, Timestamp position, const EncodedAggregate& aggregate,
                             Timestamp timestamp, Flow& flow) {
  const NullableBytes value = aggregate.value;
  NullableBytes old_value;
  if (cache_.wants_old_value() && !state::KeyValueStore::value(*entry).is_null()) {
    old_value_.assign(state::KeyValueStore::value(*entry).view());
    old_value = ByteView(old_value_);
  }
  check(rows_.put(entry, value, value.is_null() ? flow.record.timestamp : timestamp));
  if (states_ != nullptr) [[unlikely]] {
    states_->put(state::KeyValueStore::key(*entry),
                 value.is_null() ? NullableBytes() : NullableBytes(aggregate.states),
                 state::KeyValueStore::timestamp(*entry));
  }
  pending_from_ = std::min(pending_from_, position);
  observe_changes(site_.task);
  if (!emits_on_close() && (!value.is_null() || forwards_delete(position))) {
    cache_.updated(entry, old_value, timestamp, flow);
  }
}

// As in Kafka Streams, a record cache does not forward the delete of an expired time window.
bool WindowAggregator::forwards_delete(Timestamp position) const {
  return shape_.kind == WindowKind::kSession || !cache_.is_caching() ||
         position >= rows_.visible_from();
}

// At the end of the input, records can be any distance ahead of an operator that lags. A sliding
// window takes its aggregate from an earlier one, which may be closed.
Timestamp WindowAggregator::needed_from() const {
  if (!clock_.is_limited()) {
    return INT64_MAX;
  }
  return open_from_ - (shape_.kind == WindowKind::kSliding ? shape_.size_ms : 0);
}

// Kafka Streams finds expired windows in its record cache, but not in its store.
Timestamp WindowAggregator::readable_from() const {
  const std::int64_t extra_ms = cache_.is_caching() ? rows_.schema().extra_retention_ms : 0;
  return std::min(rows_.visible_from() - extra_ms, needed_from());
}

void WindowAggregator::emit(const Entry& entry, NullableBytes old_value, Flow& flow) {
  if (decoded_.has_value()) {
    decoded_->store(entry);
  }
  state::TimedRow row = rows_.row_of(entry);
  row.timestamp = flow.record.timestamp;
  if (shape_.kind == WindowKind::kSession && !cache_.is_caching()) {
    flow.record.headers = {};  // as in Kafka Streams
  }
  forward(row,
          {.key = row.key,
           .value = state::KeyValueStore::value(entry),
           .old_value = old_value,
           .seed = seed_.has_value() ? NullableBytes(*seed_) : NullableBytes()},
          flow);
}

void WindowAggregator::forward(const state::TimedRow& row, WindowResult result, Flow flow) {
  result.start = row.start;
  result.end = shape_.end_of(row.time);
  flow.record.timestamp = shape_.kind == WindowKind::kSession ? row.time : row.timestamp;
  if (options_.result_time == ResultTime::kWindowEnd) {
    flow.record.timestamp = shape_.is_aligned() ? result.end - 1 : result.end;
  }
  flow.record.exact = {};
  flow.has_key_bytes = false;
  const Counter& skipped = site_.task.dropped_counter(DropReason::kProduction);
  const auto skipped_before = skipped.value();
  site_.guard(flow, [&] { input_.types.forward(result, flow); });
  if (options_.result_time == ResultTime::kWindowEnd && skipped.value() != skipped_before)
      [[unlikely]] {
    refuse_early_loss(flow);
  }
}

// A topic may refuse the result of a window that has not ended only because of its timestamp.
// Failing keeps the window open, so the result is written when the window ends.
void WindowAggregator::refuse_early_loss(const Flow& flow) {
  if (flow.record.timestamp > std::max(flow.record.stream_time, host_.wall_clock_time())) {
    site_.task.fail(Error(
        Errc::kInvalidTimestamp,
        fmt::format("store '{}': a result with the future timestamp {} could not be written, and "
                    "its window stays open. Start again, and call finish_input() only after that "
                    "time or after raising the topic's message.timestamp.after.max.ms",
                    rows().options().name, flow.record.timestamp)));
  }
}

void WindowAggregator::advance_time(Timestamp time, Flow& flow) {
  if (options_.clock != WindowClock::kPerInput && processing_time_ == nullptr &&
      !clock_.is_limited()) {
    time = std::max(time, rows_.observed_time());  // reached in an earlier run
  }
  time_ = std::max(time_, time);
  const Timestamp before = open_from_;
  const Timestamp after = std::max(before, shape_.open_from(time));
  if (after > before) {
    release_.finish();  // its results have the context of the record that closed them
  }
  open_from_ = after;
  next_close_ = shape_.closes_at(open_from_);
  if (!emits_on_close() && clock_.is_limited()) {
    retain_unemitted();
  }
  if (!emits_on_close() || after == before) {
    return;
  }
  if (shape_.is_aligned()) {
    store_held();
  }
  // The other inputs of a cogroup write windows that pending_from_ does not reflect.
  const Timestamp from =
      options_.clock == WindowClock::kShared ? before : std::max(before, pending_from_);
  if (from < open_from_) {
    emit_closed(state::row_keys_in({.from = std::max(from, state::kEarliestTime)}).from, flow);
  } else {
    retain_unemitted();
  }
}

// The scan reads the checkpoint without loading its rows into the store.
void WindowAggregator::emit_closed(ByteView first_row, const Flow& flow) {
  Flow closing = flow;
  closing.source = nullptr;  // the record that closes a window is not to blame for its result
  pending_from_ = INT64_MAX;
  release_.begin();
  const auto scanned = rows().scan(first_row, std::nullopt);
  check(scanned.status());
  state::StoreIterator& found = **scanned;
  for (; found.valid() && !site_.task.failed(); found.next()) {
    state::TimedRow row = state::parse_row_key(rows_.schema().kind, found.key());
    if (row.time >= open_from_ ||
        (release_.should_pause() && can_resume_at(row) && release_.pause(flow, found.key()))) {
      pending_from_ = row.time;
      break;
    }
    row.value = found.value();
    row.timestamp = found.timestamp();
    release_.begin_row(
        row.key, shape_.kind == WindowKind::kSession ? static_cast<std::uint64_t>(row.start) : 0);
    const CauseScope cause(site_.task, TraceCause::Kind::kWindow,
                           trace_of(site_.task) == nullptr ? 0 : shape_.closes_at(row.time));
    emit_final(row, closing);
  }
  check(found.status());
  retain_unemitted();
}

void WindowAggregator::retain_unemitted() {
  const ByteView next_row = release_.is_paused() ? release_.cursor() : ByteView();
  const Timestamp needed = std::min(open_from_, needed_from());
  rows_.retain_from(next_row.size() < sizeof(Timestamp)
                        ? needed
                        : std::min(needed_from(), state::TimedStore::load_time(next_row.data())));
  if (states_ != nullptr) {
    states_->retain_from(needed);
  }
}

Timestamp WindowAggregator::next_release_time() {
  if (!emits_on_close()) {
    return INT64_MAX;
  }
  if (pending_from_ < open_from_ || pending_from_ == 0 || options_.clock == WindowClock::kShared) {
    pending_from_ = INT64_MAX;
    check(rows_.scan({.from = std::max<Timestamp>(open_from_, 0), .includes_expired = true},
                     [&](const state::TimedRow& row) {
                       pending_from_ = row.time;
                       return false;
                     }));
  }
  const Timestamp first = std::min(pending_from_, deferred_from());
  return first == INT64_MAX ? INT64_MAX : shape_.closes_at(first);
}

// pending_from_ is only a lower bound after a restart, after its window has closed, and in a cogroup.
bool WindowAggregator::tracks_oldest_position() const {
  return shape_.is_aligned() && options_.clock == WindowClock::kSingleInput &&
         pending_from_ >= std::max<Timestamp>(open_from_, 1);
}

// A scan makes the store keep its keys in order, so it is used only where emission needs that anyway.
std::optional<Timestamp> WindowAggregator::oldest_open_position() {
  const Timestamp first = std::max<Timestamp>(open_from_, 0);
  const Timestamp last = rows_.observed_time();
  if (last < first) {
    return std::nullopt;
  }
  if (tracks_oldest_position()) {
    return std::min(pending_from_, last);
  }
  if (!emits_on_close()) {
    return last;
  }
  const Result<std::optional<Timestamp>> found = rows_.next_time(first);
  return found.ok() ? *found : first;
}

OperatorClock WindowAggregator::clock() {
  if (shape_.kind == WindowKind::kUnlimited) {
    return {};
  }
  OperatorClock now{.kind = "window",
                    .grace_ms = shape_.grace_ms,
                    .withholds_results = emits_on_close(),
                    .stores = {rows().options().name, {}}};
  if (open_from_ >= 0) {
    now.time = std::max(
        {time_, open_from_ > 0 ? last_closed_at() : 0, can_lag() ? 0 : rows_.observed_time()});
  }
  if (const std::optional<Timestamp> position = oldest_open_position()) {
    const bool is_session = shape_.kind == WindowKind::kSession;
    now.closes_at = shape_.closes_at(*position);
    now.close_rule = is_session ? "last record plus gap and grace" : "end plus grace";
    now.window_start = is_session ? kNoTimestamp : *position;
    now.window_end = shape_.end_of(*position);
    now.is_newest = !tracks_oldest_position() && !emits_on_close();
  }
  return now;
}

Timestamp WindowAggregator::closing_time() {
  if (shape_.kind == WindowKind::kUnlimited) {
    return kNoTimestamp;
  }
  store_held();
  const Timestamp last = rows_.observed_time();
  return last < open_from_ ? kNoTimestamp : shape_.closes_at(last);
}

}  // namespace weir::internal
