#include "apps/weir/schema_printer.h"

#include "apps/lib/input/text/escape.h"
#include "apps/weir/commands.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

namespace weir::cli {

SchemaPrinter::SchemaPrinter(std::shared_ptr<SchemaRegistry> registry, std::string_view topic,
                             const RecordFormat& format, Format output)
    : registry_(std::move(registry)), output_(output) {
  if (format.key_format == kSchemaFormat && (format.print_key || output == Format::kJson)) {
    keys_.emplace(*registry_, RecordPart::kKey, topic);
  }
  if (format.value_format == kSchemaFormat) {
    values_.emplace(*registry_, RecordPart::kValue, topic);
  }
}

Status SchemaPrinter::use_file(RecordPart part, const std::string& file,
                               const std::string& message) {
  if (!file.empty()) {
    WEIR_TRY_ASSIGN((part == RecordPart::kKey ? bare_keys_ : bare_values_),
                    BareSchema::read(file, message));
  }
  return {};
}

Result<DecodedFields> SchemaPrinter::decode(const TopicPartition& partition,
                                            const RecordView& record) {
  DecodedFields fields;
  if (keys_ && !record.key.is_null()) {
    WEIR_TRY_ASSIGN(fields.key,
                    decode_field(*keys_, bare_keys_, record.key.view(), partition, record));
  }
  if (values_ && !record.value.is_null()) {
    WEIR_TRY_ASSIGN(fields.value,
                    decode_field(*values_, bare_values_, record.value.view(), partition, record));
  }
  return fields;
}

Result<std::string> SchemaPrinter::decode_field(RecordDecoder& decoder,
                                                const std::optional<BareSchema>& bare,
                                                ByteView bytes, const TopicPartition& partition,
                                                const RecordView& record) {
  constexpr std::uint64_t kWarningsMax = 10;
  std::string json;
  const Status decoded = bare ? bare->parsed->to_json(bytes, bare->message_indexes, json)
                              : decoder.to_json(bytes, record.headers, json).status();
  if (decoded.ok()) {
    return json;
  }
  if (decoded.error().code() != Errc::kCorrupt) {
    return decoded.error();
  }
  if (++invalid_ <= kWarningsMax) {
    say("{}: warning: {} offset {}: {}\n", kProgram, partition.to_string(), record.offset.value(),
        escaped(decoded.error().message()));
  }
  return output_ == Format::kJson ? fmt::format(R"({{"hex":"{}"}})", hex_text(bytes))
                                  : fmt::format("<invalid schema: 0x{}>", hex_text(bytes));
}

Status SchemaPrinter::summary() const {
  if (invalid_ == 0) {
    return {};
  }
  return Error(Errc::kCorrupt,
               fmt::format("{} of the keys and values could not be decoded; they are shown in hex",
                           invalid_));
}

}  // namespace weir::cli
