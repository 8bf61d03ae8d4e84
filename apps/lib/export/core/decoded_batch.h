#pragma once

#include "apps/lib/export/core/field_converter.h"
#include "apps/lib/export/core/renamed_fields.h"
#include "apps/lib/input/json/json_splitter.h"

#include <weir/export/export.h>
#include <weir/state/schemas/key_shift_watch.h>

#include <deque>
#include <map>
#include <memory>
#include <span>
#include <vector>

namespace weir::exporting {

// Collects records in the form that destinations take. It borrows the records that are added.
class DecodedBatch {
 public:
  // `options` outlives it. If `keys_identify_rows`, a key keeps its window.
  DecodedBatch(const ExportOptions& options, bool keys_identify_rows);

  // See ExportPosition::has_legacy_forms.
  void refuse_changed_forms(bool refuses);
  // The types replace the formats of the options. Requires: the batch is empty.
  void use_types(std::optional<ExportTypes> types);
  // The next records follow this position. Requires: the batch is empty.
  void continue_at(const ExportPosition& position);
  // Pass the columns that were seen from one run to the next, for the warnings of their changes.
  void load_columns(const ExportPosition& position);
  void save_columns(ExportPosition& position) const;
  // Errors: kInvalidRecord; those of the schema registry. The record is then not added.
  Status add(PartitionId partition, const RecordView& record);
  // The caller writes and clears a full batch before it adds more.
  bool is_full() const;
  // Valid until the next add() or clear().
  std::span<const ExportRecord> records();
  const RecordView& original(std::size_t index) const { return *entries_[index].original; }
  // ExportPosition::Partition::deleted_key after this record.
  std::optional<std::uint32_t> deleted_key(std::size_t index) const;
  void clear();

 private:
  // The record's members are [key_begin, value_begin) and [value_begin, end) of members_.
  struct Entry {
    const RecordView* original = nullptr;
    std::size_t key_begin = 0;
    std::size_t value_begin = 0;
    std::size_t end = 0;
  };

  // What ExportField::converted or unconverted points to.
  struct OtherForm {
    ExportField field;
    std::vector<ExportMember> members;
  };

  // Decodes by recorded types.
  struct Typed {
    Typed(ExportTypes given, const ExportOptions& options);

    ExportTypes types;
    FieldConverter keys;
    FieldConverter values;
    std::vector<SchemaField> window_columns;
    // The window's columns followed by a value's, by the address of the latter.
    std::map<const SchemaField*, std::vector<SchemaField>> schemas;
  };

  bool repeats_deletion(PartitionId partition, const RecordView& record, bool is_deletion);
  Status decode_key(const RecordView& record, ExportRecord& decoded);
  Status decode_windowed_key(Typed& typed, const RecordView& record, ExportRecord& decoded);
  ExportValue keep_time(const std::string& text);
  std::span<const SchemaField> with_window_columns(std::span<const SchemaField> schema);
  Status split(const FieldConverter& converter, const FieldConverter::Form& form,
               std::vector<ExportMember>& members, ExportField& field);
  // Returns false for null and for the event of a deletion.
  Result<bool> decode(FieldConverter& converter, NullableBytes bytes, const RecordView& record,
                      ExportField& field);

  FieldConverter keys_;
  FieldConverter values_;
  std::unique_ptr<Typed> typed_;  // null without types
  const ExportOptions& options_;
  const bool keys_identify_rows_;
  RenamedFields renamed_fields_;
  internal::KeyShiftWatch key_shifts_;
  TextArena arena_;
  JsonSplitter splitter_{arena_};
  std::vector<ExportRecord> records_;
  std::vector<Entry> entries_;
  std::vector<ExportMember> members_;
  std::deque<OtherForm> other_forms_;
  std::map<PartitionId, std::uint32_t> deleted_keys_;  // deleted_key() of the last record
};

}  // namespace weir::exporting
