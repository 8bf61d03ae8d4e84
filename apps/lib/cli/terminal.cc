#include "apps/lib/cli/terminal.h"

#include <weir/runtime/logger.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <string>
#include <sys/ioctl.h>
#include <unistd.h>
#include <utility>

namespace weir::cli {
namespace {

constexpr std::size_t kTabColumns = 8;

bool is_continuation(char byte) {
  return (static_cast<unsigned char>(byte) & 0xC0U) == 0x80U;
}

// Bytes of the character that `text` begins with; what is no UTF-8 is a character a byte.
std::size_t character_size(std::string_view text) {
  const auto first = static_cast<unsigned char>(text.front());
  const std::size_t size = first < 0xC2U ? 1 : first < 0xE0U ? 2 : first < 0xF0U ? 3 : 4;
  const std::string_view rest = text.substr(1, size - 1);
  return rest.size() == size - 1 && std::ranges::all_of(rest, is_continuation) ? size : 1;
}

// Appends the part of a line that fits into `columns`. A character that may be two columns wide
// counts as two; what would move the cursor becomes '?'.
void append_cut(std::string& out, std::string_view line, std::size_t columns) {
  std::size_t column = 0;
  while (!line.empty()) {
    const std::size_t size = character_size(line);
    const auto first = static_cast<unsigned char>(line.front());
    const bool is_tab = first == '\t';
    const std::size_t width = is_tab     ? kTabColumns - column % kTabColumns
                              : size > 2 ? 2  // from U+0800 on, where the wide ones are
                                         : 1;
    if (column + width > columns) {
      return;
    }
    column += width;
    // Control characters, also those of two bytes (U+0080 to U+009F), and bytes that are no text.
    const bool moves = (size == 1 && (first < 0x20U || first >= 0x7FU)) ||
                       (first == 0xC2U && static_cast<unsigned char>(line[1]) < 0xA0U);
    if (moves && !is_tab) {
      out += '?';
    } else {
      out += line.substr(0, size);
    }
    line.remove_prefix(size);
  }
}

struct Size {
  std::size_t rows = 24;
  std::size_t columns = 80;
};

// The usual one when the terminal does not say.
Size size_of(int descriptor) {
  winsize size{};
  return ::ioctl(descriptor, TIOCGWINSZ, &size) == 0 && size.ws_row > 0 && size.ws_col > 0
             ? Size{size.ws_row, size.ws_col}
             : Size{};
}

class Terminal {
 public:
  void show_picture(std::string_view lines) {
    const Size size = size_of(STDOUT_FILENO);
    const MutexLock lock(mutex_);
    erase();
    picture_.clear();
    picture_lines_ = 0;
    // The last row is the cursor's, and the status's.
    while (!lines.empty() && picture_lines_ + 1 < size.rows) {
      const std::size_t end = std::min(lines.find('\n'), lines.size());
      append_cut(picture_, lines.substr(0, end), size.columns);
      picture_ += '\n';
      ++picture_lines_;
      lines.remove_prefix(std::min(end + 1, lines.size()));
    }
    draw();
  }

  void show_status(std::string_view line) {
    std::string status;
    append_cut(status, line, size_of(STDERR_FILENO).columns);
    const MutexLock lock(mutex_);
    if (status != status_) {
      erase();
      status_ = std::move(status);
      draw();
    }
  }

  template <class Write>
  int write_above(Write write, bool ends_line) {
    const MutexLock lock(mutex_);
    erase();
    const int error = write();
    is_at_line_start_ = ends_line;
    draw();
    return error;
  }

 private:
  void erase() WEIR_REQUIRES(mutex_) {
    if (!is_drawn_) {
      return;
    }
    if (!status_.empty()) {
      write_all(STDERR_FILENO, "\r\x1b[K");
    }
    if (picture_lines_ > 0) {
      write_all(STDOUT_FILENO, fmt::format("\r\x1b[{}A\x1b[J", picture_lines_));
    }
    is_drawn_ = false;
  }
  // Not behind half a line of text, which the next erase() would take away.
  void draw() WEIR_REQUIRES(mutex_) {
    if (is_at_line_start_ && (picture_lines_ > 0 || !status_.empty())) {
      write_all(STDOUT_FILENO, picture_);
      write_all(STDERR_FILENO, status_);
      is_drawn_ = true;
    }
  }

  Mutex mutex_;
  std::string picture_ WEIR_GUARDED_BY(mutex_);
  std::size_t picture_lines_ WEIR_GUARDED_BY(mutex_) = 0;
  std::string status_ WEIR_GUARDED_BY(mutex_);
  bool is_drawn_ WEIR_GUARDED_BY(mutex_) = false;
  bool is_at_line_start_ WEIR_GUARDED_BY(mutex_) = true;
};

// Never destroyed: the log may write until the end.
Terminal& terminal() {
  static Terminal* const instance = new Terminal;
  return *instance;
}

}  // namespace

void show_picture(std::string_view lines) {
  terminal().show_picture(lines);
}
void show_status(std::string_view line) {
  terminal().show_status(line);
}

int write_above(int descriptor, std::string_view text) {
  return terminal().write_above([&] { return write_all(descriptor, text); }, text.ends_with('\n'));
}

void put_log_lines_above() {
  // The sink that is there writes to stderr.
  static const LogSink plain = set_log_sink(nullptr);
  set_log_sink([](LogLevel level, std::string_view line) {
    terminal().write_above(
        [&] {
          plain(level, line);
          return 0;
        },
        true);
  });
}

int write_all(int descriptor, std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = ::write(descriptor, text.data(), text.size());
    if (written >= 0) {
      text.remove_prefix(static_cast<std::size_t>(written));
    } else if (errno != EINTR) {
      return errno;
    }
  }
  return 0;
}

}  // namespace weir::cli
