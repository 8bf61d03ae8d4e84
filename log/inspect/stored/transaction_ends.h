#pragma once

#include "log/format/record/batch_header.h"

#include <map>
#include <optional>
#include <unordered_map>
#include <vector>

namespace weir::log {

// Which transactions of a partition were aborted and which are open, from its batches in offset
// order. Pure: batches in, answers out.
//
// Bounds: an entry an aborted transaction and one an open producer.
// Threading: confined to its owner while it is fed; const afterwards.
class TransactionEnds {
 public:
  struct Span {
    Offset first;
    Offset last;  // offset of the ABORT marker
    friend auto operator<=>(const Span&, const Span&) = default;
  };

  // What a .txnindex says. Before everything else; used where the markers do not tell.
  void know_aborted(ProducerId producer, Span span);

  // What a producer snapshot says: a transaction that began at `span.first` was still open at
  // `span.last`. Before the losses that it spans.
  void know_open(ProducerId producer, Span span);

  // A batch with transactional records. One without records (what compaction leaves of it) says
  // nothing: its marker may be gone.
  void add_data(const BatchHeader& header);
  void add_marker(ProducerId producer, Offset at, bool is_commit);
  // Offsets [from, to) are lost. The outcome of each open transaction becomes unknown, unless the
  // index has it or the transaction is known to continue after them.
  void add_loss(Offset from, Offset to);
  void finish();

  bool is_aborted(const BatchHeader& header) const;
  // Whether the batch is aborted or its outcome is unknown.
  bool is_withheld(const BatchHeader& header) const;
  // Where reading of committed records ends: at the first open transaction, else at `end`.
  Offset last_stable(Offset end) const;
  // Transactions whose marker may be lost.
  std::vector<std::pair<ProducerId, Offset>> unknown_ends() const { return unknown_ends_; }
  const std::map<ProducerId, std::vector<Span>>& aborted() const { return aborted_; }

 private:
  using Spans = std::map<ProducerId, std::vector<Span>>;

  Spans known_;                                              // of .txnindex
  Spans known_open_;                                         // of snapshots
  Spans aborted_;                                            // sorted by finish()
  Spans unknown_;                                            // sorted
  std::map<ProducerId, Offset> open_;                        // with the first offset
  std::vector<std::pair<ProducerId, Offset>> unknown_ends_;  // with the first offset
};

}  // namespace weir::log
