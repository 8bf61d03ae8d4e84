#pragma once

#include "apps/lib/import/postgres/source_position.h"

#include <weir/import/source.h>

#include <string>
#include <unordered_map>
#include <vector>

namespace weir::importing {

// The rows of a table that follow a cursor, as change events. They wait until the stream has
// reached the moment of their reading.
//
// Bounds: 16 MiB and one more row.
class Chunk {
 public:
  // Reads up to `rows_max` rows. Requires: the transaction holds a lock on the table.
  Status read(Connection& sql, ValueTypes& types, const PublishedTable& table,
              const TablePosition& position, std::size_t rows_max);
  // The stream has a later event for this key.
  void forget(std::string_view key);
  void forget_all();
  Status write(ImportWriter& out, const std::string& topic, Timestamp time) const;

  bool is_last() const { return is_last_; }
  const std::vector<std::string>& cursor() const { return cursor_; }
  // For the next chunk of the same table.
  std::size_t rows_that_fit() const;

 private:
  // Its key is followed by its value.
  struct Event {
    std::size_t start = 0;
    std::size_t key_size = 0;
    std::size_t value_size = 0;  // 0 if it is forgotten
  };

  Status add(const RowEncoder& encoder, std::string_view line);
  std::string_view key_of(const Event& event) const {
    return std::string_view(bytes_).substr(event.start, event.key_size);
  }

  std::string bytes_;
  std::vector<Event> events_;
  std::unordered_map<std::string_view, Event*> by_key_;  // filled by the first forget()
  std::vector<std::string> cursor_;
  bool is_last_ = false;
  SourceRow row_;
  std::string unescaped_;
};

}  // namespace weir::importing
