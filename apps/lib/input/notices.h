#pragma once

#include "apps/lib/input/text_buffer.h"

#include <weir/runtime/result.h>

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace weir::cli {

// The JSON for a cell of CSV or a member of a JSON object.
struct CellValue {
  // Why the user is told, as bits: another reading is conceivable.
  enum Note : unsigned {
    kRespelled = 1U << 0U,
    kTextAmongNumbers = 1U << 1U,
    kAssumedPoint = 1U << 2U,
    kShortYear = 1U << 3U,
    kNoOffset = 1U << 4U,
    kRepeatedTime = 1U << 5U,
    kSkippedTime = 1U << 6U,
    kOtherUnit = 1U << 7U,
    kCharacterCode = 1U << 8U,
    kRivalZones = 1U << 9U,
    kUnorderedHour = 1U << 10U,
    kUnlikelyZone = 1U << 11U,
  };

  std::string json;
  unsigned notes = 0;
};

// The same for a usual cell, which needs neither escapes nor memory of its own.
struct CellText {
  std::string_view text;   // empty if the cell is not usual
  bool is_string = false;  // the JSON has the text in quotation marks
  unsigned notes = 0;

  [[gnu::always_inline]] void append_to(TextBuffer& json) const {
    if (is_string) {
      json.append('"');
    }
    json.append(text);
    if (is_string) {
      json.append('"');
    }
  }
  CellValue value() const {
    const std::string_view mark = is_string ? "\"" : "";
    return {std::string(mark).append(text).append(mark), notes};
  }
};

// The first 200 bytes of a user's text, escaped for a message.
std::string shown_cell(std::string_view text);

// Warns about the choices that the readers of one command make. A folder of similar files causes
// each warning once. If another plausible reading would change a result, there is a doubt instead,
// which ends the command.
//
// Threading: confined to its owner.
class Notices {
 public:
  using Sink = std::function<void(const std::string&)>;

  // `window_zones`: those of the program's windows, for times without an offset.
  explicit Notices(Sink sink, std::set<std::string> window_zones = {})
      : sink_(std::move(sink)), window_zones_(std::move(window_zones)) {}

  // A call that names a line.
  struct Deferred {
    std::uint64_t line = 0;
    std::function<void(Notices&)> repeat;
  };
  // A copy for a reader that is ahead of the others. It keeps such calls until take_deferred().
  Notices deferring() const;
  std::vector<Deferred> take_deferred();

  // From now on, only warn(text) has an effect.
  void silence_readers() { is_quiet_ = true; }
  void set_file(std::string name) { file_ = std::move(name); }
  // "FILE:3", or "line 3" without a file.
  std::string place(std::uint64_t line) const;
  const std::set<std::string>& window_zones() const { return window_zones_; }

  // `text` names the option for each reading. The first doubt is kept, also after silence_readers().
  void doubt(std::uint64_t line, std::string_view text);
  // Call it before a row is used. Errors: kInvalidArgument, for a doubt.
  const Status& certainty() const { return certainty_; }

  // Bounds: 20 warnings for each `kind`, and then one that says so.
  void warn(std::string_view kind, std::uint64_t line, std::string_view text);
  // For a reader's choice that concerns no single line.
  void warn_of_file(const std::string& text) const;
  // For what does not concern the reading.
  void warn(const std::string& text) const { sink_(text); }
  // Warns about the notes that this column or member has not had before, or doubts the cell.
  void note(std::uint64_t line, std::string_view name, std::string_view cell,
            const CellValue& value);

 private:
  Sink sink_;
  std::set<std::string> window_zones_;
  Status certainty_;
  std::string file_;
  bool is_quiet_ = false;
  bool defers_ = false;
  std::vector<Deferred> deferred_;
  std::map<std::string, unsigned, std::less<>> notes_;        // by name
  std::map<std::string, std::uint64_t, std::less<>> counts_;  // by kind
};

}  // namespace weir::cli
