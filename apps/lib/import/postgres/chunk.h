#pragma once

#include "apps/lib/import/postgres/row_encoder.h"

#include <weir/import/source.h>

#include <string>
#include <unordered_map>
#include <vector>

namespace weir::importing {

// Rows of a table as change events, or tombstones. They wait until the stream has
// reached the moment of their reading.
//
// Bounds: 16 MiB and one more row, or the keys of one part of a sweep.
class Chunk {
 public:
  void clear();
  // Replaces its rows with the next ones of a COPY. Returns whether that has ended.
  Result<bool> read(Connection& sql, const RowEncoder& encoder);
  void add_tombstone(std::string_view key);
  // The stream has a later event for this key.
  void forget(std::string_view key);
  void forget_all();
  Status write(ImportWriter& out, const std::string& topic, Timestamp time) const;

  std::size_t size() const { return events_.size(); }
  const std::vector<std::string>& cursor() const { return cursor_; }
  // For the next chunk of the same table.
  std::size_t rows_that_fit() const;

 private:
  // Its key is followed by its value.
  struct Event {
    std::size_t start = 0;
    std::size_t key_size = 0;
    std::size_t value_size = 0;  // 0 for a tombstone
    bool is_forgotten = false;
  };

  Status add(const RowEncoder& encoder, std::string_view line);
  std::string_view key_of(const Event& event) const {
    return std::string_view(bytes_).substr(event.start, event.key_size);
  }

  std::string bytes_;
  std::vector<Event> events_;
  std::unordered_map<std::string_view, Event*> by_key_;  // filled by the first forget()
  std::vector<std::string> cursor_;
  SourceRow row_;
  std::string unescaped_;
};

}  // namespace weir::importing
