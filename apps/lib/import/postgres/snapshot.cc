#include "apps/lib/import/postgres/snapshot.h"

#include <weir/runtime/internal/pause.h>

#include <algorithm>

namespace weir::importing {
namespace {

bool precedes(Xid xid, Xid other) {
  return static_cast<std::int32_t>(xid - other) < 0;
}

}  // namespace

Result<SourceSnapshot> SourceSnapshot::of(Connection& sql) {
  WEIR_TRY_ASSIGN(const Rows rows,
                  sql.query("SELECT pg_snapshot_xmin(s), pg_snapshot_xmax(s), xid FROM "
                            "pg_current_snapshot() s LEFT JOIN pg_snapshot_xip(s) xid ON true"));
  SourceSnapshot snapshot{
      static_cast<Xid>(rows.integer(0, 0)), static_cast<Xid>(rows.integer(0, 1)), {}};
  for (int i = 0; i < rows.size() && !rows.is_null(i, 2); ++i) {
    snapshot.open.push_back(static_cast<Xid>(rows.integer(i, 2)));
  }
  return snapshot;
}

bool SourceSnapshot::sees(Xid xid) const {
  return precedes(xid, oldest) ||
         (precedes(xid, end) && std::ranges::find(open, xid) == open.end());
}

bool SourceSnapshot::sees_all_through(Xid xid) const {
  return precedes(xid, oldest);
}

bool StreamedTransactions::are_seen_by(const SourceSnapshot& snapshot) {
  std::erase_if(unseen_, [&snapshot](Xid xid) { return snapshot.sees(xid); });
  return unseen_.empty();
}

Result<bool> StreamedTransactions::await_visible(Connection& sql) {
  constexpr Duration kVisiblePauseMax = std::chrono::milliseconds(128);
  for (Duration pause = std::chrono::milliseconds(1); !unseen_.empty(); pause *= 2) {
    WEIR_TRY_ASSIGN(const SourceSnapshot snapshot, SourceSnapshot::of(sql));
    if (are_seen_by(snapshot) || pause > kVisiblePauseMax) {
      break;
    }
    internal::pause_for(pause);
  }
  return unseen_.empty();
}

}  // namespace weir::importing
