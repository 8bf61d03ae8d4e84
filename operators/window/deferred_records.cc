#include "operators/window/deferred_records.h"

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

DeferredRecords::Starts span_of_starts(DeferredRecords::Starts a, DeferredRecords::Starts b) {
  return {std::min(a.from, b.from), std::max(a.to, b.to)};
}

bool has_start(DeferredRecords::Starts starts, Timestamp start) {
  return starts.from <= start && start <= starts.to;
}

}  // namespace

void DeferredRecords::add(std::unique_ptr<AggregateObject> record, Starts windows) {
  windows_ = span_of_starts(windows_, windows);
  levels_.front().push_back({windows, windows, std::move(record)});
  for (std::size_t level = 0; levels_[level].size() % 2 == 0; ++level) {
    levels_.resize(std::max(levels_.size(), level + 2));
    const Run& a = levels_[level][levels_[level].size() - 2];
    const Run& b = levels_[level].back();
    levels_[level + 1].push_back(
        {{std::max(a.with_all.from, b.with_all.from), std::min(a.with_all.to, b.with_all.to)},
         span_of_starts(a.with_any, b.with_any)});
  }
}

void DeferredRecords::mark_complete(Timestamp start) {
  if (has_start(windows_, start)) {
    first_lacking_[start] = size();
  }
}

void DeferredRecords::take(ByteView key, Timestamp start, Lacking& lacking) {
  lacking.aggregates.clear();
  lacking.latest = kNoTimestamp;
  if (!has_start(windows_, start)) {
    return;
  }
  const Query query{key, start, std::exchange(first_lacking_[start], size()), lacking};
  for (std::size_t level = levels_.size(); level-- > 0;) {
    if (levels_[level].size() % 2 == 1) {  // its last run has no parent yet
      collect(level, levels_[level].size() - 1, query);
    }
  }
}

void DeferredRecords::collect(std::size_t level, std::size_t index, const Query& query) {
  const Run& run = levels_[level][index];
  const std::size_t begin = index << level;
  const std::size_t end = (index + 1) << level;
  if (end <= query.first_record || !has_start(run.with_any, query.start)) {
    return;
  }
  if (begin < query.first_record || !has_start(run.with_all, query.start)) {
    collect(level - 1, 2 * index, query);
    collect(level - 1, (2 * index) + 1, query);
    return;
  }
  query.lacking.latest = std::max(query.lacking.latest, run.with_any.to);
  if (maker_.traits.merging >= Merging::kAssociative) {
    query.lacking.aggregates.push_back(&aggregate_of(level, index, query.key));
    return;
  }
  for (std::size_t record = begin; record < end; ++record) {
    query.lacking.aggregates.push_back(levels_.front()[record].aggregate.get());
  }
}

const AggregateObject& DeferredRecords::aggregate_of(std::size_t level, std::size_t index,
                                                     ByteView key) {
  std::unique_ptr<AggregateObject>& aggregate = levels_[level][index].aggregate;
  if (aggregate == nullptr) {
    aggregate = maker_.make_aggregate();
    aggregate->merge(key, aggregate_of(level - 1, 2 * index, key));
    aggregate->merge(key, aggregate_of(level - 1, (2 * index) + 1, key));
  }
  return *aggregate;
}

}  // namespace weir::internal
