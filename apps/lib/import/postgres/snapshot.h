#pragma once

#include "apps/lib/import/postgres/row_encoder.h"

#include <cstdint>
#include <vector>

namespace weir::importing {

// The low half of a transaction id, which is all that the stream has.
using Xid = std::uint32_t;

// Which transactions a statement sees.
struct SourceSnapshot {
  // That of the connection's transaction, or else a new one.
  static Result<SourceSnapshot> of(Connection& sql);
  bool sees(Xid xid) const;
  bool sees_all_through(Xid xid) const;

  Xid oldest = 0;  // all before it have ended
  Xid end = 0;     // none from it on has
  std::vector<Xid> open;
};

// A commit is streamed before it is visible, for as long as it waits for a synchronous standby.
//
// Bounds: the transactions between two checks, which are at most 10 seconds apart.
class StreamedTransactions {
 public:
  void add(Xid xid) { unseen_.push_back(xid); }
  // If true, every later snapshot also sees all that were added so far.
  bool are_seen_by(const SourceSnapshot& snapshot);
  // The same for a new snapshot, for which it waits briefly.
  Result<bool> await_visible(Connection& sql);

 private:
  std::vector<Xid> unseen_;
};

}  // namespace weir::importing
