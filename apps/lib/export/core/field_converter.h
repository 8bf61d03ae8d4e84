#pragma once

#include "apps/lib/input/json/text_arena.h"

#include <weir/export/destination.h>
#include <weir/state/schemas/connect_decoder.h>

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace weir::exporting {

// Converts the keys or the values of a topic to JSON text, by one of export_formats() or by a type
// layout.
class FieldConverter {
 public:
  struct Form {
    std::string_view json = {};  // not yet validated
    std::span<const SchemaField> schema = {};
  };
  struct Converted {
    Form form;
    std::optional<SchemaFormat> schema_format = {};
    bool is_deleted = false;  // by a change event; there is no JSON
    // If an Avro schema names Connect's units, only one of the two forms is converted by them.
    Form other = {};
    bool is_other_converted = false;
    std::vector<internal::ConnectDecoder::Document> documents = {};
    // Set for the first value with this Protobuf schema. Valid until trim_cache().
    const WriterSchema* new_protobuf_schema = nullptr;
    const internal::ChangeNotes* event = nullptr;  // valid until the next convert()
  };

  // `registry` may be null, and otherwise must outlive the converter.
  FieldConverter(RecordPart part, std::string format, SchemaRegistry* registry,
                 std::string_view topic);

  // See ExportPosition::has_legacy_forms.
  void refuse_changed_forms(bool refuses) { refuses_changed_forms_ = refuses; }
  // The text is a view of `bytes` or of `arena`. Errors: kInvalidRecord; kInvalidConfig for a changed
  // form that is refused; those of the registry.
  Result<Converted> convert(ByteView bytes, HeadersView headers, TextArena& arena);
  // Adds the part, the format and the remedy to the reason why a field cannot be read.
  Error unreadable(std::string_view reason) const;
  // Invalidates the schemas that were returned, if more than 1,000 are cached.
  void trim_cache();
  // See ConnectDecoder.
  const internal::SourceColumns& source_columns() const { return connect_.source_columns(); }
  void continue_with(const internal::SourceColumns& columns) { connect_.continue_with(columns); }

 private:
  enum class Kind : std::uint8_t {
    kJson,
    kString,
    kHex,
    kLayout,
    kWindow,
    kSession,
    kSchema,
    kConnect
  };
  struct CachedSchema {
    std::vector<SchemaField> fields;
    bool names_units = false;
    bool has_changed_json = false;  // see has_protobuf_json_changed()
  };

  Status append_string(ByteView bytes);
  Status append_by_layout(ByteView bytes);
  Status append_window(ByteView bytes);
  Result<Converted> convert_registered(ByteView bytes, HeadersView headers, TextArena& arena);
  // For an Avro schema whose fields have a connect.name. `plain` is the form that ignores them.
  Result<Converted> convert_units(Converted plain,
                                  const std::shared_ptr<const WriterSchema>& writer,
                                  TextArena& arena);
  Error changed_form(std::string_view cause) const;
  Result<Converted> convert_connect(std::string_view json,
                                    const std::shared_ptr<const WriterSchema>& writer,
                                    TextArena& arena);

  RecordPart part_;
  std::string format_;
  Kind kind_ = Kind::kLayout;
  bool detects_schema_;
  std::vector<SchemaField> declared_;  // by the format
  std::optional<RecordDecoder> decoder_;
  // The keys keep the schemas alive, so that their addresses stay unique.
  std::map<std::shared_ptr<const WriterSchema>, CachedSchema> schemas_;
  internal::ConnectDecoder connect_;
  bool refuses_changed_forms_ = false;
  bool warned_of_no_schema_ = false;
  internal::ChangeNotes event_;
  std::string row_;
  std::string json_;
};

}  // namespace weir::exporting
