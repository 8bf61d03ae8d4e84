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
  ChangeWriter(TableSet& tables, ValueTypes& types, TableCopier& copier, SourceProblems& problems)
      : tables_(tables), types_(types), copier_(copier), problems_(problems) {}

  // For a stream whose text the server does not check.
  void validate_text() { validates_text_ = true; }
  void begin(Xid xid, Lsn commit) {
    xid_ = xid;
    commit_ = commit;
  }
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
    bool is_compared = false;  // with the catalog as it was after the description
  };

  Result<bool> may_show_hidden(const ImportedTable& table, Relation& relation);
  Status make_encoder(const ImportedTable& table, Relation& relation);
  // False if the change does not say which rows it affects.
  bool encode_keys(const StreamMessage& change, const RowEncoder& encoder);
  // False if a value is missing or is not text.
  bool encode_value(char operation, const StreamMessage& change, const RowEncoder& encoder);
  Status write_row(const ImportedTable& table, const Relation& relation,
                   const StreamMessage& change, Timestamp time, ImportWriter& out);
  Status write_insert(const ImportedTable& table, const Relation& relation,
                      const StreamMessage& change, Timestamp time, ImportWriter& out);
  bool is_in_copy(const TablePosition& position) const;
  void read_later(const ImportedTable& table, const RowEncoder& encoder,
                  const StreamMessage& change);

  TableSet& tables_;
  ValueTypes& types_;
  TableCopier& copier_;
  SourceProblems& problems_;
  bool validates_text_ = false;
  Xid xid_ = 0;
  Lsn commit_ = 0;
  std::map<std::uint32_t, Relation> relations_;
  std::uint32_t last_described_ = 0;  // until the next change
  std::string old_key_;               // empty for an insert
  std::string key_;                   // empty for a deletion
  std::string value_;
};

}  // namespace weir::importing
