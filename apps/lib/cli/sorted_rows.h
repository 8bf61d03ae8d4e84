#pragma once

#include <weir/runtime/file_system.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace weir::cli {

// Appends a field to a sort key, so that keys compare field by field.
void append_sort_field(std::string& key, ByteView field);

// How much of a finished input or result one buffer may hold: the memory budget's share for
// ordering, and at most 32 MiB.
std::size_t sort_buffer_bytes();
// For the rest. It is under TMPDIR.
Result<std::shared_ptr<File>> open_unlinked_file();
// Fills `out` from that file.
Status read_temporary(File& file, std::uint64_t position, std::span<char> out);

// Sorts any number of rows by the bytes of their keys. A row replaces an earlier one with its key.
//
// Bounds:    sort_buffer_bytes(). Further rows go as sorted runs to an unlinked file. Merging takes
//            as much memory, and one row for each run that it reads at once; more runs are merged
//            in several passes.
// Errors:    those of that file.
// Threading: confined to its owner.
class SortedRows {
 public:
  // Returns false to end the visit.
  using Visitor = std::function<bool(ByteView value)>;

  Status add(ByteView key, ByteView value);
  // Visits the values in the order of their keys, and forgets them.
  Status drain(const Visitor& visit);

 private:
  struct Entry {
    std::uint64_t prefix;  // of the key, which decides most comparisons without reading the row
    std::size_t start;
  };

  void sort_buffer();
  // For a pass over the sorted entries: it prefetches a later row.
  const char* sorted_row(std::size_t index) const;
  Status write_run();
  Status shorten_runs();

  std::string buffer_;          // rows, each behind the sizes of its key and value
  std::vector<Entry> entries_;  // of those rows
  std::shared_ptr<File> file_;  // as FileSystem returns it; null without runs
  std::vector<std::uint64_t> run_ends_;
};

}  // namespace weir::cli
