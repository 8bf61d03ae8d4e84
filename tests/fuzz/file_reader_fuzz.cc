// The reader of files. The first two bytes choose the options, and the others are the file.
#include "apps/lib/input/csv_reader.h"
#include "apps/lib/input/file_records.h"
#include "apps/lib/input/json/json_splitter.h"
#include "apps/lib/input/json_documents.h"
#include "tests/fuzz/fuzz.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <array>
#include <sys/mman.h>
#include <unistd.h>

namespace weir::fuzz {

// The head of a compressed CSV file can have a million cells.
std::size_t allocation_max(std::size_t input) {
  return (std::size_t{64} << 20U) + small_allocation_max(input);
}

namespace {

using Texts = std::vector<std::string>;
constexpr std::size_t kRecordBytesMax = 200;

FileFormat format_of(unsigned kind, unsigned bits) {
  FileFormat format;
  format.input_format = kind % 4 < 2 ? "csv" : "";
  format.records = kind % 16 >= 14 ? "/a/0" : "";
  format.quote = std::array{"", "", "none", "rfc4180"}[bits % 4];
  format.delimiter = (bits & 4U) != 0 ? " " : "";
  format.comment = (bits & 8U) != 0 ? "#" : "";
  format.round = (bits & 16U) != 0 ? "half-even" : "";
  format.columns = (bits & 32U) != 0 && kind % 4 < 2 ? Texts{"a", "", "d"} : Texts();
  format.encoding = (bits & 128U) != 0 ? "UTF-16LE" : "";
  format.null_markers = {"NA"};
  format.decompression_mib = 8;
  return format;
}

class ValueCheck final : public cli::BatchDecoder {
 public:
  explicit ValueCheck(bool expects_json) : expects_json_(expects_json) {}

  void clear() override {}
  void add(const Result<std::string_view>& value, std::uint64_t /*line*/) override {
    ++records_;
    if (value.ok() && expects_json_) {
      exporting::TextArena arena;
      std::vector<ExportMember> members;
      WEIR_ASSERT(std::ranges::count(*value, '[') + std::ranges::count(*value, '{') > 400 ||
                  exporting::JsonSplitter(arena).split(*value, members).ok());
    }
  }
  Status deliver(std::uint64_t /*end_line*/) override {
    constexpr int kRecordsMax = 2000;
    return records_ < kRecordsMax ? Status() : Error(Errc::kClosed, "enough");
  }

 private:
  bool expects_json_;
  int records_ = 0;
};

void read_as_file(std::string_view content, const std::string& layout, const FileFormat& format) {
  const int file = ::memfd_create("input", MFD_CLOEXEC);
  WEIR_ASSERT(file >= 0 && ::write(file, content.data(), content.size()) == std::ssize(content));
  cli::Notices notices([](const std::string& /*text*/) {});
  cli::read_file_records(
      "/proc/self/fd/" + std::to_string(file), {layout, {}, {}}, format, notices,
      {[&] { return std::make_unique<ValueCheck>(format.input_format == "csv"); }, 1, 1000})
      .ignore("any input may be refused");
  ::close(file);
}

std::string_view take_piece(std::string_view& text, std::size_t size) {
  const std::string_view piece = text.substr(0, size);
  text.remove_prefix(piece.size());
  return piece;
}

std::vector<Texts> csv_rows(std::string_view text, const cli::CsvDialect& dialect,
                            std::size_t piece_bytes) {
  std::vector<Texts> rows;
  for (cli::CsvReader reader(dialect, kRecordBytesMax); !text.empty();) {
    const std::string_view piece = take_piece(text, piece_bytes);
    reader.append(piece, text.empty() ? cli::TextEnd::kComplete : cli::TextEnd::kOpen);
    while (const std::optional<cli::CsvRecord> row = reader.next()) {
      rows.push_back(row->error.empty() ? row->fields : Texts());
    }
  }
  return rows;
}

Texts json_records(std::string_view text, const std::string& pointer, std::size_t piece_bytes) {
  cli::JsonDocuments documents([&] { return take_piece(text, piece_bytes); }, pointer,
                               kRecordBytesMax);
  Texts records;
  for (auto record = documents.next(); record.ok() && *record; record = documents.next()) {
    records.emplace_back((*record)->text);
  }
  return records;
}

void check_reader(unsigned kind, unsigned bits, std::string_view content) {
  constexpr const char* kStruct =
      "json<object<a<optional<string>>,b<optional<double>>,c<optional<int8>>,"
      "d<optional<decimal<2>>>,t<optional<timestamp<1,1000>>>,"
      "n<optional<array<object<d<decimal<0>>,t<epoch<1,1>>>>>>>";
  const FileFormat format = format_of(kind, bits);
  read_as_file(content, kind % 2 == 0 ? kStruct : "string", format);
  // How a pipe divides the text must not matter.
  const cli::CsvDialect dialect{format.delimiter.empty() ? ',' : ' ',
                                static_cast<cli::CsvDialect::Quoting>(bits % 4), format.comment};
  WEIR_ASSERT(csv_rows(content, dialect, 7) == csv_rows(content, dialect, SIZE_MAX));
  WEIR_ASSERT(json_records(content, format.records, 1) ==
              json_records(content, format.records, SIZE_MAX));
}

}  // namespace
}  // namespace weir::fuzz

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer's name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size >= 2) {
    weir::fuzz::check_reader(data[0], data[1], {reinterpret_cast<const char*>(data) + 2, size - 2});
  }
  return 0;
}
