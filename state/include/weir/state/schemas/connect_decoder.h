#pragma once

#include <weir/state/schemas/record_converter.h>

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

/// @file
/// Internal: reads the records of Kafka Connect and the change events of Debezium
/// (`docs/reference/change_events.md`).

namespace weir::internal {

struct JsonShape;

enum class ConnectContent : std::uint8_t {
  kUnits,        // any Avro record; only its dates, times and decimals are converted
  kRow,          // a key, or a value without an envelope
  kChangeEvent,  // Debezium's envelope
};

// What reading a key or a row as a C++ type has found.
struct ChangeNotes {
  bool is_deleted = false;
  bool is_insert = false;  // or a copied row
  bool has_schema = false;
  Status misfit = {};     // why a well-formed key or row is no value of the type
  std::string json = {};  // of a key
  std::vector<std::string_view> absent_members = {};  // optional ones without a column
  bool has_default = false;                           // the column of some optional member
  std::int64_t transaction = 0;  // its id in the source, or else its time; 0 if it is unknown
};

// The columns of the newest row that was read, and the source's time of an event that had them.
struct SourceColumns {
  std::vector<std::string> names = {};
  std::int64_t time = 0;
};

// Converts what Connect's JSON and Avro converters wrote to JSON in the forms of SchemaField::Type.
//
// Threading: one thread at a time.
// Bounds:    trim_cache() forgets all schemas once there are more than 1,000.
class ConnectDecoder {
 public:
  // A JSON column of an import, whose text is not what the row embeds.
  struct Document {
    std::string column;
    std::string text;
  };
  struct Row {
    bool is_deleted = false;  // nothing was appended
    bool has_schema = false;
    std::span<const SchemaField> fields = {};  // valid until trim_cache()
    std::vector<Document> documents = {};      // only without a shape
    ChangeNotes notes = {};                    // complete only with one; a misfit is then no error
  };

  // With a `shape`, the JSON is what JsonSerde reads as that type, and a kRow is its key: all
  // columns are required, and a single column can be read as a scalar.
  // `registry` outlives the decoder. It can be null if no record has a writer's schema.
  ConnectDecoder(ConnectContent content, SchemaRegistry* registry,
                 const JsonShape* shape = nullptr);
  ConnectDecoder(ConnectDecoder&&) noexcept;
  ConnectDecoder& operator=(ConnectDecoder&&) noexcept;
  ~ConnectDecoder();

  // Whether a schema is Avro and has types that only Connect's names describe.
  // Errors: those of the registry.
  Result<bool> names_units(const std::shared_ptr<const WriterSchema>& writer);

  // Appends the row to `out`. `json` is the record itself if `writer` is null, and otherwise the
  // result of RecordDecoder::to_json(). Errors: kCorrupt; those of the registry.
  Result<Row> read(std::string_view json, const std::shared_ptr<const WriterSchema>& writer,
                   std::string& out);
  void trim_cache();

  // It warns of a change of these columns that leaves older rows wrong.
  const SourceColumns& source_columns() const;
  // Adopts the columns that an earlier run has read, unless it knows newer ones.
  void continue_with(const SourceColumns& columns);

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

// "NaN", "Infinity" or "-Infinity" for that text or Debezium's name of it; otherwise empty.
std::string_view special_number(std::string_view text);

// Overwrites `value`, which has `shape`, with a key or with the row of a change event, unless it is
// deleted or a misfit. `context` can be null. Errors: kCorrupt; those of the schema registry.
Result<ChangeNotes> read_change_field(ByteView bytes, SerdeContext* context, ConnectContent content,
                                      const JsonShape& shape, void* value);

}  // namespace weir::internal
