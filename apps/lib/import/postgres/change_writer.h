#pragma once

#include "apps/lib/import/postgres/replication_stream.h"
#include "apps/lib/import/postgres/table_copier.h"

#include <map>
#include <optional>
#include <string>

namespace weir::importing {

// Writes the row changes of the stream to their topics.
//
// Threading: confined to the import's thread. It borrows its arguments.
class ChangeWriter {
 public:
  ChangeWriter(const TableSet& tables, ValueTypes& types, TableCopier& copier)
      : tables_(tables), types_(types), copier_(copier) {}

  void describe(const StreamMessage& relation);
  // Call it after the tables have changed.
  void forget_encoders();
  // These return false if no table of the message is imported.
  Result<bool> write(const StreamMessage& change, Timestamp time, ImportWriter& out);
  Result<bool> truncate(const StreamMessage& message, ImportWriter& out);

 private:
  struct Relation {
    std::vector<SourceColumn> columns;
    std::optional<RowEncoder> encoder = {};
  };

  // False if the change does not say which rows it affects, or lacks a value.
  bool encode(const StreamMessage& change, const RowEncoder& encoder);

  const TableSet& tables_;
  ValueTypes& types_;
  TableCopier& copier_;
  std::map<std::uint32_t, Relation> relations_;
  std::uint32_t last_described_ = 0;  // until the next change
  std::string old_key_;               // empty unless a row with it is gone
  std::string key_;                   // empty for a deletion
  std::string value_;
};

}  // namespace weir::importing
