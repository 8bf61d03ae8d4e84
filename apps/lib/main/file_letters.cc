#include "apps/lib/main/file_letters.h"

#include "apps/lib/input/text/escape.h"
#include "apps/lib/main/row_fields.h"

#include <fmt/format.h>

namespace weir::main_program {

Status FileLetters::add(std::int64_t row, const std::string& origin,
                        const StoredDeadLetter& letter) {
  std::string rank;
  append_signed_rank(rank, row);
  append_unsigned(rank, count_++);
  std::string fields;
  for (const ByteView text : {ByteView(origin), letter.reason, letter.error_message}) {
    append_nullable_field(fields, text);
  }
  append_nullable_field(fields, letter.record.key);
  append_nullable_field(fields, letter.record.value);
  return rows_.add(rank, fields);
}

Status FileLetters::drain(const std::function<void(FileRun::DeadLetter)>& visit) {
  return rows_.drain([&](ByteView fields) {
    FileRun::DeadLetter letter;
    for (std::string* text : {&letter.origin, &letter.reason, &letter.error}) {
      *text = take_nullable_field(fields).view_or_empty();
    }
    letter.key = take_nullable_field(fields).to_owned();
    letter.value = take_nullable_field(fields).to_owned();
    visit(std::move(letter));
    return true;
  });
}

std::string dead_letter_line(const FileRun::DeadLetter& letter) {
  const auto shown = [](const std::string& field) {
    constexpr std::size_t kBytesMax = 500;
    return cli::escaped(field.substr(0, kBytesMax)) + (field.size() > kBytesMax ? "..." : "");
  };
  return fmt::format("{}{}dead letter ({}){}{}; key={} value={}", letter.origin,
                     letter.origin.empty() ? "" : ": ", letter.reason,
                     letter.error.empty() ? "" : ": ", shown(letter.error),
                     shown(letter.key.value_or("null")), shown(letter.value.value_or("null")));
}

}  // namespace weir::main_program
