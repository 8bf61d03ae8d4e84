#include "operators/plan/plan.h"
#include "operators/task/held_aggregates.h"
#include "operators/task/stamper.h"

#include <weir/operators/internal/pre_aggregation.h>

#include <algorithm>
#include <cctype>

namespace weir::internal {

namespace {

// An estimate for the entries of one key in all tables, with an aggregate of a dozen numbers.
constexpr std::size_t kPartialBytes = 256;

}  // namespace

struct CombinerCore::Partial {
  Timestamp timestamp = kNoTimestamp;
  bool is_full = false;
  Place place;  // of its first record
};

CombinerCore::CombinerCore(const NodeSite& site, SinkBuffer& sink, TimeSlices slices)
    : site_(site),
      sink_(sink),
      slices_(std::move(slices)),
      stamper_(slices_.has_windows() ? sink.stamper() : nullptr) {
  marker_.add(kPartialHeader, NullableBytes());
}

CombinerCore::~CombinerCore() = default;

void CombinerCore::connect(const NodeSlot& slot) {
  records_max_ = slot.plan->nodes[slot.id].table.merges_no_updates ? 1 : kRecordsMax;
}

// No record before this one has a timestamp above its stamp. If its windows are open at that time,
// it is on time at any earlier place too. Otherwise it keeps its place, and the reader decides.
std::size_t CombinerCore::find(ByteView key, const Flow& flow) {
  const TimeSlice& slice = slices_.of(flow.record.timestamp);
  time_ = std::max(time_, flow.record.timestamp);
  const Timestamp now =
      stamper_ == nullptr ? time_ : std::max(time_, stamper_->current().stamp.time);
  const std::size_t number = keys_.find(key, slice.from);
  const bool is_open = number < keys_.size() && !partials_[number].is_full;
  return is_open && now < slice.closes_at ? number : keys_.size();
}

void CombinerCore::added(ByteView key, std::size_t number, FoldSpace space, const Flow& flow) {
  if (number == keys_.size()) {
    keys_.add(key);
    partials_.push_back(
        {flow.record.timestamp, false, stamper_ == nullptr ? Place() : stamper_->current()});
  }
  Partial& partial = partials_[number];
  partial.timestamp = std::max(partial.timestamp, flow.record.timestamp);
  partial.is_full = space == FoldSpace::kPartialFull;
  if (++records_ >= records_max_ || keys_.size() >= kKeysMax || keys_.key_bytes() >= kKeyBytesMax ||
      space == FoldSpace::kAllFull ||
      !share_.allows((keys_.size() * kPartialBytes) + keys_.key_bytes())) {
    flush_buffered(flow.record.stream_time, true);
  }
}

void CombinerCore::flush_buffered(Timestamp stream_time, bool /*early*/) {
  if (partials_.empty()) {
    return;
  }
  Flow flow;
  flow.record.stream_time = stream_time;
  flow.record.headers = marker_.view();
  std::string& out = sink_.bytes();
  for (std::size_t number = 0; number < partials_.size(); ++number) {
    flow.record.timestamp = partials_[number].timestamp;
    const ByteView key = keys_.key(number);
    const SinkMark mark{.begin = out.size(), .key_end = out.size() + key.size(), .writer = &site_};
    out.append(key);
    const auto write_row = [&] {
      try {
        write_partial(number, out);
      } catch (...) {
        rethrow_for_held(site_.task, "a pre-aggregation", {}, key);
      }
    };
    if (!site_.guard(flow, write_row, ErrorStage::kProduction)) {
      out.resize(mark.begin);
      continue;
    }
    if (stamper_ != nullptr) {
      stamper_->backdate_next(partials_[number].place);
    }
    sink_.add(mark, flow);
    ++written_;
  }
  keys_.clear();
  partials_.clear();
  records_ = 0;
  clear_partials();
}

PreAggregation window_pre_aggregation(const GroupInput& input, const WindowOptions& options,
                                      const std::string& meaning) {
  return {.plan = input.plan,
          .group = input.group,
          .slices = slices_of(input.plan->plan(), input.plan->group(input.group).parent, options),
          .meaning = describe_windows(options) + meaning};
}

// The first aggregation gets the group's name; otherwise the topic is named after the store.
GroupId add_unshared_group(PlanBuilder& builder, GroupId group, NodeId parent) {
  const GroupId own = builder.add_group(parent, true, false);
  if (!builder.group(group).shared_repartition.has_value()) {
    builder.group(own).name = std::exchange(builder.group(group).name, {});
  }
  return own;
}

std::string partial_layout(std::string input, std::string partial, std::string meaning) {
  std::vector<std::string> arguments{std::move(input), std::move(partial)};
  if (!meaning.empty()) {
    std::ranges::replace_if(meaning, [](unsigned char c) { return std::isalnum(c) == 0; }, '_');
    arguments.push_back(std::move(meaning));
  }
  return compose_layout("partial", arguments);
}

}  // namespace weir::internal
