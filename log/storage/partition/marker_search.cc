#include "log/storage/partition/marker_search.h"

#include "log/format/record/control_record.h"
#include "log/storage/segment/segment_inspection.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <ranges>

namespace weir::log {
namespace {

// Compaction can leave an empty batch without its marker.
bool has_transactional_records(const FetchedBatch& batch) {
  const BatchHeader& header = batch.header;
  return header.is_transactional() && !header.is_control() && header.records_count > 0;
}

// The transactions of one read whose outcome is not known yet.
class UndecidedTransactions {
 public:
  explicit UndecidedTransactions(AbortedTransactions& aborted) : aborted_(aborted) {}

  bool empty() const { return first_offsets_.empty(); }
  Offset first_offset() const { return std::ranges::min(first_offsets_ | std::views::values); }

  void add_records(const FetchedBatch& batch) {
    const auto covers = [&](const AbortedTransaction& one) { return one.covers(batch.header); };
    if (has_transactional_records(batch) && std::ranges::none_of(aborted_, covers)) {
      first_offsets_.try_emplace(batch.header.producer_id, batch.header.base_offset);
    }
  }

  Status add_marker(const FetchedBatch& batch) {
    const auto ended = first_offsets_.find(batch.header.producer_id);
    if (!batch.header.is_control() || ended == first_offsets_.end()) {
      return {};
    }
    WEIR_TRY_ASSIGN(const std::optional<ControlRecord> marker,
                    read_end_transaction_marker(batch.header, batch.bytes.bytes));
    if (marker && marker->type == ControlType::kAbort) {
      const Offset at = batch.header.base_offset;
      aborted_.insert(std::ranges::upper_bound(aborted_, at, {}, &AbortedTransaction::last_offset),
                      {.producer_id = ended->first,
                       .first_offset = ended->second,
                       .last_offset = at,
                       .last_stable_offset = ended->second});
    }
    first_offsets_.erase(ended);
    return {};
  }

 private:
  AbortedTransactions& aborted_;
  std::map<ProducerId, Offset> first_offsets_;
};

// Reads on from `next` until all are decided or the log ends.
Status search_markers(Offset next, const std::function<Result<FetchResult>(Offset)>& read_from,
                      UndecidedTransactions& undecided) {
  while (!undecided.empty()) {
    WEIR_TRY_ASSIGN(const FetchResult later, read_from(next));
    if (later.batches.empty()) {
      break;  // an accepted loss leaves a committed transaction without its marker
    }
    for (const FetchedBatch& batch : later.batches) {
      WEIR_TRY(undecided.add_marker(batch));
    }
    next = later.next_offset;
  }
  return {};
}

}  // namespace

bool has_transactions(const FetchResult& result) {
  return std::ranges::any_of(result.batches, has_transactional_records);
}

bool may_lack_offsets(FileSystem& files, const std::vector<std::shared_ptr<Segment>>& segments,
                      Offset start, Offset end) {
  Offset stored = start;
  for (const std::shared_ptr<Segment>& segment : segments) {
    if (stored < segment->base_offset() ||
        (start < segment->next_offset() && !has_last_offset(files, *segment))) {
      return true;
    }
    stored = std::max(stored, segment->next_offset());
  }
  return stored < end;
}

Status decide_by_markers(FetchResult& result,
                         const std::function<Result<FetchResult>(Offset)>& read_from) {
  UndecidedTransactions undecided(result.aborted);
  for (const FetchedBatch& batch : result.batches) {
    undecided.add_records(batch);
    WEIR_TRY(undecided.add_marker(batch));
  }
  Status searched = search_markers(result.next_offset, read_from, undecided);
  if (searched.ok() || searched.error().code() != Errc::kCorrupt) {
    return searched;
  }
  const Offset first = undecided.first_offset();
  std::erase_if(result.batches,
                [first](const FetchedBatch& batch) { return batch.header.base_offset >= first; });
  if (result.batches.empty()) {
    return std::move(searched).error().with_context(
        fmt::format("the outcome of the transaction at offset {} is unknown", first.value()));
  }
  result.next_offset = result.batches.back().header.next_offset();
  return {};
}

}  // namespace weir::log
