#include "apps/lib/main/sorting_spool.h"

#include "apps/lib/cli/sorted_rows.h"
#include "apps/lib/main/row_fields.h"

#include <algorithm>
#include <span>
#include <string>
#include <tuple>
#include <vector>

namespace weir::main_program {
namespace {

struct SpoolRun {
  Offset next;
  Offset end;
  RecordBlock block = {};
  std::vector<internal::ExactTime> times = {};
  std::size_t index = 0;  // of `next` in both

  Status load(Spool& records) {
    block.records.clear();
    times.clear();
    index = 0;
    return records.read(next, block, &times).status();
  }
};

std::size_t spool_runs_max() {
  constexpr std::size_t kRunBytes = 512U << 10U;  // a chunk, and views of its smallest records
  return std::max<std::size_t>(cli::sort_buffer_bytes() / kRunBytes, 1);
}

Status merge_spool_runs(Spool records, std::span<const Offset> breaks,
                        const SortingSpool::Visitor& visit) {
  std::vector<SpoolRun> runs(breaks.size() + 1);
  std::vector<SpoolRun*> heap;
  for (std::size_t i = 0; i < runs.size(); ++i) {
    runs[i] = {i == 0 ? Offset(0) : breaks[i - 1], i < breaks.size() ? breaks[i] : records.end()};
    if (runs[i].next < runs[i].end) {
      WEIR_TRY(heap.emplace_back(&runs[i])->load(records));
    }
  }
  const auto follows = [](const SpoolRun* a, const SpoolRun* b) {
    return std::tie(a->times[a->index], a->next) > std::tie(b->times[b->index], b->next);
  };
  for (std::ranges::make_heap(heap, follows); !heap.empty();) {
    std::ranges::pop_heap(heap, follows);
    SpoolRun& run = *heap.back();
    WEIR_TRY(visit(run.block.records[run.index], run.times[run.index]));
    run.next = run.next.next();
    if (run.next == run.end) {
      heap.pop_back();
      continue;
    }
    if (++run.index == run.times.size()) {
      records.drop_before(std::ranges::min(heap, {}, &SpoolRun::next)->next);
      WEIR_TRY(run.load(records));
    }
    std::ranges::push_heap(heap, follows);
  }
  records.drop_before(records.end());  // other spools share its space
  return {};
}

Status sort_spool(Spool records, const SortingSpool::Visitor& visit) {
  cli::SortedRows rows;
  std::string row;
  const auto add = [&](const RecordView& record, internal::ExactTime time) {
    // The row begins with its rank: the time and the offset.
    row.clear();
    append_signed_rank(row, time.timestamp);
    append_unsigned(row, static_cast<std::uint64_t>(time.nanos));
    append_unsigned(row, static_cast<std::uint64_t>(record.offset.value()));
    append_unsigned(row, static_cast<std::uint64_t>(record.timestamp));
    append_nullable_field(row, record.key);
    row += record.value.view();
    return rows.add(ByteView(row).substr(0, 3 * sizeof(Timestamp)), row);
  };
  WEIR_TRY(merge_spool_runs(std::move(records), {}, add));
  Status visited;
  WEIR_TRY(rows.drain([&](ByteView sorted) {
    const internal::ExactTime time{static_cast<Timestamp>(take_unsigned(sorted) ^ kSignBit),
                                   static_cast<std::int32_t>(take_unsigned(sorted))};
    const Offset offset(static_cast<std::int64_t>(take_unsigned(sorted)));
    const auto timestamp = static_cast<Timestamp>(take_unsigned(sorted));
    const NullableBytes key = take_nullable_field(sorted);
    visited = visit({key, sorted, offset, timestamp, {}}, time);
    return visited.ok();
  }));
  return visited;
}

}  // namespace

void SortingSpool::note_break() {
  breaks_.push_back(records_.end());
  is_scattered_ = breaks_.size() >= spool_runs_max();
}

Status SortingSpool::drain(const Visitor& visit) && {
  return is_scattered_ ? sort_spool(std::move(records_), visit)
                       : merge_spool_runs(std::move(records_), breaks_, visit);
}

}  // namespace weir::main_program
