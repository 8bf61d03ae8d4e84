#include <weir/operators/internal/flow.h>
#include <weir/operators/internal/partial_counts.h>
#include <weir/state/key_hash.h>

#include <algorithm>
#include <bit>
#include <utility>

namespace weir::internal {
namespace {

using state::internal::load64;

static_assert(std::endian::native == std::endian::little);
constexpr std::size_t kShortBytesMax = 15;
constexpr unsigned kSizeShift = 56;

// By the size of a short key: the bits of its two words that are its bytes.
constexpr auto kKeyMasks = [] {
  std::array<std::array<std::uint64_t, 2>, kShortBytesMax + 1> masks = {};
  for (std::size_t size = 1; size < masks.size(); ++size) {
    masks[size] = masks[size - 1];
    masks[size][(size - 1) / 8] |= std::uint64_t{0xff} << (8 * ((size - 1) % 8));
  }
  return masks;
}();

template <class T>
ByteView bytes_of(const T& object, std::size_t size = sizeof(T)) {
  return {reinterpret_cast<const char*>(&object), size};
}

}  // namespace

std::int64_t PartialCounts::count_of(ByteView value) {
  return static_cast<std::int64_t>(load64(value.data()));
}

PartialCounts::PartialCounts(Target& target) : target_(target), batch_(kBatchMax), slots_(kSlots) {
  charge_.set(kSlots * sizeof(ShortKey));
}

std::size_t PartialCounts::slot_of(const ShortKey& key) {
  constexpr std::uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  return ((key.words[0] + (key.words[1] * kGoldenRatio)) * kGoldenRatio) >> (64 - kSlotBits);
}

// A branch on the size of a word, or on whether it is known, would often be mispredicted. So this
// reads 16 bytes of the string's memory and masks them, and merge_batch() has no such branch.
bool PartialCounts::add(const std::string& text, std::size_t begin, std::size_t size,
                        Timestamp timestamp) {
  const char* const key = text.data() + begin;
  if (size <= kShortBytesMax && begin + kShortBytesMax <= text.capacity()) [[likely]] {
    ShortKey& added = batch_[batch_size_++];
    added = {{load64(key) & kKeyMasks[size][0],
              (load64(key + 8) & kKeyMasks[size][1]) | (std::uint64_t{size} << kSizeShift)},
             1,
             timestamp};
    __builtin_prefetch(&slots_[slot_of(added)], 1);
  } else {
    long_bytes_.append(key, size);
    long_keys_.push_back({long_bytes_.size(), timestamp});
    room_ = long_bytes_.size() >= kBytesMax ? 1 : room_;
  }
  return --room_ == 0 && end_batch();
}

void PartialCounts::merge_batch() {
  std::size_t missed = 0;
  for (const ShortKey& key : std::span(batch_).first(std::exchange(batch_size_, 0))) {
    ShortKey& slot = slots_[slot_of(key)];
    const std::int64_t is_known =
        ((slot.words[0] ^ key.words[0]) | (slot.words[1] ^ key.words[1])) == 0 ? 1 : 0;
    slot.count += is_known;
    slot.timestamp += is_known * (std::max(slot.timestamp, key.timestamp) - slot.timestamp);
    batch_[missed] = key;
    missed += static_cast<std::size_t>(1 - is_known);
  }
  for (const ShortKey& key : std::span(batch_).first(missed)) {
    if (const std::size_t index = slot_of(key); slots_[index].count == 0) {
      slots_[index] = key;
      used_slots_.push_back(static_cast<std::uint32_t>(index));
    } else {
      queue_.push_back(key);
    }
  }
}

bool PartialCounts::end_batch() {
  merge_batch();
  const bool is_full = used_slots_.size() + queued() >= keys_max_;
  const bool sends = is_full || queued() >= kQueuedMax || long_bytes_.size() >= kBytesMax;
  if (sends) {
    is_full ? flush() : send_queue();
  }
  const std::size_t keys = used_slots_.size() + queued();
  room_ = std::clamp<std::size_t>(keys_max_ - std::min(keys_max_, keys), 1, kBatchMax);
  return sends;
}

void PartialCounts::send_queue() {
  static constexpr std::int64_t kOne = 1;
  records_.clear();
  for (const ShortKey& key : queue_) {
    records_.push_back({bytes_of(key.words, key.words[1] >> kSizeShift), bytes_of(key.count),
                        kNoOffset, key.timestamp, HeadersView()});
  }
  for (std::size_t begin = 0; const LongKey& key : long_keys_) {
    records_.push_back({ByteView(long_bytes_).substr(begin, key.end - begin), bytes_of(kOne),
                        kNoOffset, key.timestamp, HeadersView()});
    begin = key.end;
  }
  if (!records_.empty()) {
    target_.add_counts(records_);
  }
  queue_.clear();
  long_keys_.clear();
  long_bytes_.clear();
  keys_max_ = target_.keys_max();
}

void PartialCounts::flush() {
  merge_batch();
  for (const std::uint32_t index : used_slots_) {
    queue_.push_back(std::exchange(slots_[index], {}));
    if (queue_.size() >= kQueuedMax) {
      send_queue();
    }
  }
  used_slots_.clear();
  send_queue();
  room_ = 1;
}

// The writer has passed these records, so an interruption can only end its own run.
std::uint64_t EmitterBase::forward_counts(std::span<const RecordView> counts, Flow& flow,
                                          TaskContext& task) const {
  std::uint64_t records = 0;
  for (const RecordView& count : counts) {
    records += static_cast<std::uint64_t>(PartialCounts::count_of(count.value.view()));
  }
  forwarded_ += records;
  flow.is_value_checked = flow.has_partial_counts = true;
  bool is_interrupted = task.stops_run();
  while (!counts.empty() && !task.failed()) {
    task.begin_run();
    std::size_t progress = 0;
    raw_->receive_run(counts, flow, progress);
    counts = counts.subspan(progress);
    if (Status outage = task.take_outage(); !outage.ok()) {  // its records cannot come again
      task.fail(std::move(outage).error(), FailureKind::kInfrastructure);
    }
    is_interrupted = is_interrupted || task.stops_run();
  }
  if (is_interrupted) {
    task.interrupt();
  }
  return records;
}

}  // namespace weir::internal
