#pragma once

#include <weir/state/key_value_store.h>

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace weir::state {

// Finds the changes of selected rows by looking at the commit scope, so that the store's writes need
// no hook. It does not see what a commit itself deletes, such as expired windows.
//
// Bounds:    a copy of each selected row in the commit scope.
// Threading: confined to the store's thread.
class RowWatch {
 public:
  // Both get the keys under which the store keeps its rows.
  using Selector = std::function<bool(ByteView key)>;
  using Visitor = std::function<void(ByteView key, NullableBytes before, NullableBytes after)>;

  // Borrows `store`.
  RowWatch(const KeyValueStore& store, Selector selects)
      : store_(store), selects_(std::move(selects)) {}

  // Visits the rows whose value differs from that at the previous call.
  void poll(const Visitor& visit);
  // Call at each promote(). Between write_changelog() and this, poll() is not allowed.
  void committed();
  // How many rows each poll() compares.
  std::size_t size() const { return rows_.size(); }

 private:
  struct Row {
    const KeyValueStore::Entry* entry = nullptr;
    std::optional<std::string> value;
  };

  const KeyValueStore& store_;
  Selector selects_;
  std::vector<Row> rows_;
  std::size_t seen_ = 0;  // entries of the scope
};

// The value in a row of a versioned store; null for a deletion.
NullableBytes value_of_version(NullableBytes row);

}  // namespace weir::state
