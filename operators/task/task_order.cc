#include "operators/task/task_order.h"

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

// Fetching pauses at this many steps until the late records are processed.
constexpr std::size_t kCursorStepsMax = 4;

// Records of an older version have no stamp, and are merged with other inputs by their timestamps.
Stamp merge_key(Stamp stamp, Timestamp timestamp, std::uint64_t source) {
  return stamp == kUnstamped ? Stamp{timestamp, source} : stamp;
}

}  // namespace

void TaskOrder::add_input(const InputOptions& options) {
  const auto rank = [this](std::size_t index) {
    return std::pair(inputs_[index].options.branch, inputs_[index].options.source);
  };
  const std::size_t index = inputs_.size();
  inputs_.push_back({.options = options, .time = fifos_.partition_time(index)});
  tie_order_.insert(std::ranges::upper_bound(tie_order_, rank(index), {}, rank), index);
}

void TaskOrder::start(std::size_t input, Offset position, LeaderEpoch epoch,
                      const InputProgress& committed) {
  Input& started = inputs_[input];
  started.committed_next = committed.next;
  started.required = kNoOffset;
  offer_.reset();
  last_ = std::max(last_, committed.last);
  stamper_.raise({.stamp = last_, .is_untimed = true});
  if (Origins* const origins = stamper_.origins()) {
    origins->restore(committed.last, committed.last_origin);
  }
  seen_ = std::max({seen_, committed.seen, last_.time});
  release_ = options_.releases ? std::min(release_, committed.release) : release_;
  if (started.options.is_ordered) {
    started.held.start(position, epoch, committed.cursor);
    started_frontier_ = std::min(started_frontier_.value_or(kStampMax), committed.next);
    frontier_ = *started_frontier_;
  }
}

void TaskOrder::add(std::size_t input, RecordBlock block) {
  OrderedInput& held = inputs_[input].held;
  held.add(std::move(block));
  seen_ = std::max(seen_, held.highest().time);
  accept_offer();
}

void TaskOrder::pass(std::size_t input, const OrderedInput::Released& records) {
  inputs_[input].held.pass(records);
  seen_ = std::max(seen_, records.places.back().stamp.time);
}

void TaskOrder::take_back(std::size_t input) {
  OrderedInput& held = inputs_[input].held;
  if (held.passed() != 0) {
    frontier_ = std::min(frontier_, held.head_stamp());
    held.take_back();
  }
}

void TaskOrder::observe(std::size_t input, std::span<const RecordView> records) {
  if (options_.holds || options_.shares_time) {
    for (const RecordView& record : records) {
      seen_ = std::max(seen_, time_of(input, record));
    }
  }
}

bool TaskOrder::is_full(std::size_t input, std::size_t records_max) const {
  const OrderedInput& held = inputs_[input].held;
  return !held.empty() && !held.is_refetching() && held.head_stamp() < frontier_ &&
         (held.held() > records_max || held.cursor_steps() >= kCursorStepsMax);
}

bool TaskOrder::is_holding() const {
  return options_.holds && stamp_after(seen_) > frontier_ &&
         (!fifos_.empty() || std::ranges::any_of(inputs_, [this](const Input& input) {
           return !input.held.empty() && input.held.highest() >= frontier_;
         }));
}

Stamp TaskOrder::needed_frontier() const {
  Stamp needed = fifos_.empty() ? last_.successor() : stamp_after(seen_);
  for (const Input& input : inputs_) {
    needed = input.held.empty() ? needed : std::max(needed, input.held.highest().successor());
  }
  return needed;
}

void TaskOrder::offer(Stamp frontier, std::vector<Offset> ends) {
  offer_ = Offer{frontier, std::move(ends)};
  accept_offer();
}

bool TaskOrder::has_fetched(std::span<const Offset> ends) const {
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    const Input& input = inputs_[i];
    if ((input.options.is_ordered ? input.held.fetched() : fifos_.position(i)) < ends[i]) {
      return false;
    }
  }
  return true;
}

// A direct input is sorted already, so its next record is all that has to be known.
std::optional<TaskOrder::Gap> TaskOrder::gap() const {
  for (std::size_t i = 0; offer_.has_value() && i < inputs_.size(); ++i) {
    const Offset fetched = inputs_[i].held.fetched();
    if (inputs_[i].options.is_ordered && fetched < offer_->ends[i]) {
      return Gap{i, offer_->ends[i].value() - fetched.value()};
    }
  }
  return std::nullopt;
}

void TaskOrder::accept_offer() {
  if (!offer_.has_value() || gap().has_value()) {
    return;
  }
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    inputs_[i].required = offer_->ends[i];
  }
  frontier_ = std::max(frontier_, offer_->frontier);
  offer_.reset();
}

bool TaskOrder::has_unstamped_head() const {
  return options_.holds && std::ranges::any_of(inputs_, [](const Input& input) {
           return !input.held.empty() && input.held.head_stamp() == kUnstamped;
         });
}

// Whether an input has yet to fetch a record that may come first.
bool TaskOrder::is_awaiting() const {
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    const Input& input = inputs_[i];
    const bool awaits =
        input.options.is_ordered
            ? input.held.is_refetching() ||
                  (input.held.empty() && fifos_.is_waiting_for(i) && has_unstamped_head())
            : fifos_.is_waiting_for(i) ||
                  (fifos_.buffered(i) == 0 && fifos_.position(i) < input.required);
    if (awaits) {
      return true;
    }
  }
  return fifos_.is_stalled();
}

// nullopt if the input has no record that may be processed.
std::optional<Stamp> TaskOrder::head_key(std::size_t index, Stamp direct_frontier) const {
  const Input& input = inputs_[index];
  if (input.options.is_ordered) {
    if (input.held.empty() || input.held.head_stamp() >= frontier_) {
      return std::nullopt;
    }
    return merge_key(input.held.head_stamp(), input.held.head_timestamp(), input.options.source);
  }
  if (fifos_.buffered(index) == 0 || fifos_.blocker(index).has_value()) {
    return std::nullopt;
  }
  const Stamp key = key_of(index, fifos_.front(index).front(), input.options.source);
  return key < direct_frontier ? std::optional(key) : std::nullopt;
}

std::optional<TaskOrder::Choice> TaskOrder::choose() const {
  if (is_awaiting()) {
    return std::nullopt;
  }
  const Stamp direct_frontier = !options_.holds || has_unstamped_head() ? wave_end_ : frontier_;
  std::optional<Choice> choice;
  for (const std::size_t index : tie_order_) {
    const std::optional<Stamp> key = head_key(index, direct_frontier);
    if (!key.has_value()) {
      continue;
    }
    if (!choice.has_value()) {
      choice = Choice{index, *key, kStampMax};
    } else if (*key < choice->key) {
      choice = Choice{index, *key, choice->key};
    } else {
      choice->until = std::min(choice->until, key->successor());
    }
  }
  if (choice.has_value() && !inputs_[choice->input].options.is_ordered) {
    choice->until = std::min(choice->until, direct_frontier);
  }
  return choice;
}

Timestamp TaskOrder::settled_time() const {
  if (is_awaiting()) {
    return kNoTimestamp;
  }
  const Stamp end = std::min(frontier_, wave_end_);
  return end.tie == 0 ? end.time - 1 : end.time;
}

// Of the next thing that the task can do.
std::optional<Stamp> TaskOrder::next_stamp() const {
  const std::optional<Choice> choice = choose();
  const Stamp release{release_, 0};
  if (choice.has_value()) {
    return std::min(choice->key, release);
  }
  return release_ != INT64_MAX && release_ <= settled_time() ? std::optional(release)
                                                             : std::nullopt;
}

// The stamp of an unstamped record is not committed, so the readers cannot come up to it.
bool TaskOrder::is_ready() const {
  const std::optional<Stamp> next = next_stamp();
  return next.has_value() && last_ <= limit_ && last_ < wave_end_ &&
         (*next <= limit_ || has_unstamped_head());
}

bool TaskOrder::is_paused() const {
  return limit_ != kStampMax && last_ < wave_end_ && !is_ready() && next_stamp().has_value();
}

Result<std::optional<PartitionGroup::Run>> TaskOrder::next(std::size_t records_max) {
  const std::optional<Choice> choice = choose();
  if (!choice.has_value()) {
    return std::optional<PartitionGroup::Run>();
  }
  if (inputs_[choice->input].options.is_ordered) {
    return std::optional(next_ordered(*choice, records_max));
  }
  if (choice->key.time < 0) {
    return PartitionGroup::negative_timestamp(fifos_.front(choice->input).front());
  }
  const std::span<const RecordView> records = fifos_.front(choice->input);
  return std::optional(stamp_run(*choice, records.first(std::min(records.size(), records_max))));
}

PartitionGroup::Run TaskOrder::next_ordered(const Choice& choice, std::size_t records_max) {
  Input& input = inputs_[choice.input];
  const auto [records, places] = input.held.release(frontier_);
  const std::size_t most = std::min(records.size(), records_max);
  if (places[0].stamp == kUnstamped) {
    const auto stamped =
        std::ranges::upper_bound(places.first(most), kUnstamped, {}, &Place::stamp);
    return stamp_run(choice, records.first(static_cast<std::size_t>(stamped - places.begin())));
  }
  std::size_t count = inputs_.size() == 1 && !options_.releases ? most : 1;
  // Operators that follow the stamps are advanced between runs.
  const Stamp until =
      options_.releases ? std::min(choice.until, stamp_after(choice.key.time)) : choice.until;
  while (count < most && places[count].stamp < until) {
    ++count;
  }
  places_ = places.first(count);
  return {choice.input, records.first(count)};
}

bool TaskOrder::extend(PartitionGroup::Run& run, Timestamp until, std::size_t records_max) {
  Input& input = inputs_[run.partition];
  if (!input.options.is_ordered || inputs_.size() != 1 || places_.front().stamp.time < last_.time ||
      places_.front().stamp.time >= until) {
    return false;
  }
  const auto [records, places] = input.held.release(frontier_);
  std::size_t count = 0;
  while (count < std::min(records.size(), records_max) && places[count].stamp.time < until &&
         places[count].stamp.time == records[count].timestamp) {
    ++count;
  }
  if (count <= run.records.size()) {
    return false;
  }
  places_ = places.first(count);
  run.records = records.first(count);
  return true;
}

// Of records without a stamp: those of a direct input, and those that an older version wrote.
PartitionGroup::Run TaskOrder::stamp_run(const Choice& choice,
                                         std::span<const RecordView> records) {
  const std::uint64_t source = inputs_[choice.input].options.source;
  const std::size_t most = records.size();
  Stamp stamp = stamp_of_input(key_of(choice.input, records[0], source), last_);
  const Stamp until =
      options_.releases ? std::min(choice.until, stamp_after(stamp.time)) : choice.until;
  if (direct_places_.size() < most) {
    direct_places_.resize(most);
  }
  direct_places_[0].stamp = stamp;
  std::size_t count = 1;
  for (; count < most; ++count) {
    const Stamp key = key_of(choice.input, records[count], source);
    if (key.time < 0 || key >= until) {
      break;
    }
    stamp = stamp_of_input(key, stamp);
    direct_places_[count].stamp = stamp;
  }
  places_ = std::span(direct_places_).first(count);
  return {choice.input, records.first(count)};
}

// Only the records of ordered inputs share their stamps with each other and with releases.
void TaskOrder::begin_run(const PartitionGroup::Run& run, const std::size_t& progress) {
  std::size_t ordered = 0;
  std::size_t number = 0;
  for (const std::size_t index : tie_order_) {
    if (inputs_[index].options.is_ordered) {
      ++ordered;
      number = index == run.partition ? ordered : number;
    }
  }
  stamper_.begin_run(places_, progress, ordered > 1 || options_.releases ? number : 0);
}

void TaskOrder::take(const PartitionGroup::Run& run, std::size_t count, bool are_untimed) {
  stamper_.end_run();
  if (count == 0) {
    return;
  }
  Place place = places_[count - 1];
  // The results of late records have the last stamp. Leaving it lets the readers release them.
  if (place.stamp < last_) {
    place.stamp = last_.successor();
  }
  const PartitionGroup::Run taken{run.partition, run.records.first(count)};
  inputs_[run.partition].options.is_ordered ? take_ordered(taken, are_untimed)
                                            : take_direct(taken, are_untimed);
  last_ = std::max(last_, place.stamp);
  stamper_.raise(place);
}

void TaskOrder::take_ordered(const PartitionGroup::Run& run, bool are_untimed) {
  Input& input = inputs_[run.partition];
  for (const Place& place : places_.first(run.records.size())) {
    if (place.stamp.time >= last_.time || options_.converges) {
      break;
    }
    if (!place.is_untimed && !are_untimed) {
      late_.add({LateKind::kUnordered, input.options.topic, last_.time - place.stamp.time});
    }
  }
  if (input.options.ties.has_value()) {
    input.options.ties->observe(run.records, places_);
  }
  Timestamp time = kNoTimestamp;
  for (const RecordView& record : run.records) {
    time = std::max(time, record.timestamp);
  }
  fifos_.raise_times(run.partition, are_untimed ? kNoTimestamp : time);
  uncommitted_records_ += run.records.size();
  input.held.take(run.records.size());
}

// Disorder within a partition is part of the stored input, and no reason for a warning. Nor is
// an input whose timestamps are all 0, such as the requests for the timers of lanes.
void TaskOrder::take_direct(const PartitionGroup::Run& run, bool are_untimed) {
  Input& input = inputs_[run.partition];
  if (options_.holds && !options_.converges && !are_untimed) {
    for (const RecordView& record : run.records) {
      input.time = std::max(input.time, record.timestamp);
      if (input.time > 0 && input.time < last_.time) {
        late_.add({LateKind::kUnordered, input.options.topic, last_.time - input.time});
      }
    }
  }
  fifos_.take(run.partition, run.records.size());
}

void TaskOrder::advance_to(Stamp stamp) {
  last_ = std::max(last_, stamp);
  seen_ = std::max(seen_, stamp.time);
  stamper_.raise({.stamp = stamp});
}

Stamp TaskOrder::next_of(std::size_t input) const {
  const Input& of = inputs_[input];
  Stamp next = last_.successor();
  // An old head that waits for its parent would hold the frontier back until the writer is paused.
  while (const std::optional<std::size_t> blocker = fifos_.blocker(input)) {
    input = *blocker;
  }
  if (of.options.is_ordered) {
    next = of.held.empty() ? frontier_ : std::min(frontier_, of.held.head_stamp());
  } else if (fifos_.buffered(input) != 0) {
    next = stamp_of_input(key_of(input, fifos_.front(input).front(), of.options.source), last_);
  }
  return std::max({next, last_, of.committed_next});
}

InputProgress TaskOrder::progress(std::size_t input) const {
  InputProgress progress{.next = next_of(input), .last = last_};
  if (inputs_[input].options.is_ordered) {
    progress.cursor = inputs_[input].held.cursor();
  }
  if (const Origins* const origins = stamper_.origins()) {
    progress.last_origin = origins->last(last_);
  }
  if (options_.shares_time) {
    progress.seen = seen_;
    progress.release = release_;
  }
  return progress;
}

std::size_t TaskOrder::held_records() const {
  std::size_t held = 0;
  for (std::size_t i = 0; i < inputs_.size() && options_.holds; ++i) {
    held += inputs_[i].held.held() + fifos_.buffered(i);
  }
  return held;
}

void TaskOrder::committed() {
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    inputs_[i].committed_next = next_of(i);
  }
  uncommitted_records_ = 0;
  stamper_.committed();
}

}  // namespace weir::internal
