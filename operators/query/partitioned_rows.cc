#include "operators/query/partitioned_rows.h"

#include "operators/commit/session_keys.h"

#include <weir/runtime/murmur2.h>

#include <algorithm>

namespace weir::internal {
namespace {

// Pages start small because most scans end early.
constexpr std::size_t kFirstPageRows = 15;
constexpr std::size_t kPageRowsMax = 1280;
constexpr std::size_t kPageBytes = 1U << 20U;

}  // namespace

struct PartitionedRows::Cursor {
  std::int32_t partition = 0;
  state::KeyRange rest;
  std::size_t limit = kFirstPageRows;  // 0: no further page
  std::vector<Row> page = {};          // the next row is last
};

Result<std::optional<PartitionedRows::Row>> PartitionedRows::get(ByteView key) {
  WEIR_TRY_ASSIGN(const std::int32_t count, partitions());
  const std::int32_t first = count == 0 ? 0 : partition_for_key(key, count).value();
  const std::string value_key =
      session_value_.has_value() ? session_key(key, SessionKeyKind::kValue, *session_value_) : "";
  std::optional<Row> row;
  for (std::int32_t i = 0; i < count && !row.has_value(); ++i) {
    WEIR_TRY_ASSIGN(
        row, get_in((first + i) % count, session_value_.has_value() ? ByteView(value_key) : key));
  }
  if (row.has_value()) {
    row->key = key;
  }
  return row;
}

Status PartitionedRows::refill(Cursor& cursor) {
  if (!cursor.page.empty() || cursor.limit == 0 || cursor.rest.empty()) {
    return {};
  }
  const auto read = [&](const state::KeyRange& keys, std::size_t limit) {
    return read_page(cursor.partition, keys, limit);
  };
  WEIR_TRY_ASSIGN(cursor.page,
                  session_value_.has_value()
                      ? read_session_page(read, *session_value_, cursor.rest, cursor.limit)
                      : read(cursor.rest, cursor.limit));
  if (cursor.page.size() < cursor.limit) {
    cursor.limit = 0;
  } else {
    const Row& last = cursor.page.back();
    cursor.rest.resume_after(last.key);
    cursor.limit = std::min({cursor.limit * 4, kPageRowsMax,
                             1 + kPageBytes / (1 + last.key.size() + last.value.size())});
  }
  std::ranges::reverse(cursor.page);
  return {};
}

Result<bool> PartitionedRows::merge(std::int32_t count, const state::KeyRange& range,
                                    const ReadOnlyByteStore::Visitor& visit) {
  std::vector<Cursor> cursors;
  for (std::int32_t partition = 0; partition < count; ++partition) {
    cursors.push_back({.partition = partition, .rest = range});
    WEIR_TRY(refill(cursors.back()));
  }
  std::erase_if(cursors, [](const Cursor& cursor) { return cursor.page.empty(); });
  const auto head = [](const Cursor& cursor) { return ByteView(cursor.page.back().key); };
  while (!cursors.empty()) {
    const auto next = range.reverse ? std::ranges::max_element(cursors, {}, head)
                                    : std::ranges::min_element(cursors, {}, head);
    if (!visit(next->page.back())) {
      return false;
    }
    next->page.pop_back();
    WEIR_TRY(refill(*next));
    if (next->page.empty()) {
      cursors.erase(next);
    }
  }
  return true;
}

Status PartitionedRows::scan(const state::KeyRange& range, state::KeyOrder order,
                             const ReadOnlyByteStore::Visitor& visit) {
  WEIR_TRY_ASSIGN(const std::int32_t count, partitions());
  for (const state::KeyRange& part : state::to_byte_ranges(range, order)) {
    WEIR_TRY_ASSIGN(const bool wants_more, merge(count, part, visit));
    if (!wants_more) {
      break;
    }
  }
  return {};
}

}  // namespace weir::internal
