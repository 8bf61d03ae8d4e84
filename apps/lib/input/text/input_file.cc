#include "apps/lib/input/text/input_file.h"

#include "apps/lib/input/text/escape.h"

#include <fmt/format.h>

#include <cerrno>
#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace weir::cli {
namespace {

constexpr int kLookAgainMs = 200;  // whether a file has grown

std::string errno_text() {
  return std::generic_category().message(errno);
}

// Where a regular file stands: it can be read again and can grow, unlike a pipe. -1 for others.
std::int64_t place_in_file(int descriptor) {
  struct stat status{};
  return ::fstat(descriptor, &status) == 0 && S_ISREG(status.st_mode)
             ? ::lseek(descriptor, 0, SEEK_CUR)
             : -1;
}

}  // namespace

InputFile::InputFile(int descriptor, int stop_event, std::string name, AtEnd at_end)
    : descriptor_(descriptor),
      stop_event_(stop_event),
      name_(std::move(name)),
      begin_(place_in_file(descriptor)),
      waits_at_end_(at_end == AtEnd::kWait && begin_ >= 0),
      buffer_(kChunkBytes, '\0') {}

Result<std::unique_ptr<InputFile>> InputFile::open(const std::string& path, std::string_view what,
                                                   AtEnd at_end) {
  const bool standard_input = path == "-";
  if (struct stat status{};
      !standard_input && ::stat(path.c_str(), &status) == 0 && S_ISDIR(status.st_mode)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("'{}' is a directory; specify a file, or - for stdin", escaped(path)));
  }
  const int descriptor = standard_input ? STDIN_FILENO : ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) {
    return Error(errno == ENOENT ? Errc::kNotFound : Errc::kIo,
                 fmt::format("cannot read the {} {}: {}; specify a readable file, or - for stdin",
                             what, escaped(path), errno_text()));
  }
  const int stop_event = ::eventfd(0, EFD_CLOEXEC);
  if (stop_event < 0) {
    return Error(Errc::kIo, fmt::format("eventfd: {}", errno_text()));
  }
  return std::unique_ptr<InputFile>(
      new InputFile(descriptor, stop_event, standard_input ? "stdin" : escaped(path), at_end));
}

std::unique_ptr<InputFile> InputFile::of(Feed& feed, std::string name) {
  std::unique_ptr<InputFile> file(new InputFile(-1, -1, std::move(name), AtEnd::kEnd));
  file->feed_ = &feed;
  return file;
}

InputFile::~InputFile() {
  if (feed_ != nullptr) {
    return;
  }
  if (descriptor_ != STDIN_FILENO) {
    ::close(descriptor_);
  }
  ::close(stop_event_);
}

void InputFile::stop() const {
  const std::uint64_t one = 1;
  // An eventfd refuses only when its counter is full, and then it is readable already.
  [[maybe_unused]] const ssize_t written = ::write(stop_event_, &one, sizeof(one));
}

bool InputFile::wait_for_stop(int timeout_ms) const {
  pollfd stopped{stop_event_, POLLIN, 0};
  return ::poll(&stopped, 1, timeout_ms) > 0;
}

bool InputFile::is_idle_for(int timeout_ms) const {
  pollfd waits[] = {{stop_event_, POLLIN, 0}, {descriptor_, POLLIN, 0}};
  if (!peeked_.empty() || !compressed_.empty() || may_have_output_) {
    return false;
  }
  if (feed_ != nullptr) {
    return feed_->is_idle();
  }
  const int ready = ::poll(waits, 2, timeout_ms);
  return ready == 0 || (ready < 0 && errno == EINTR);
}

Status InputFile::rewind() {
  is_detected_ = is_detected_ && decompressor_ == nullptr;
  decompressor_.reset();
  compressed_ = {};
  peeked_.clear();
  may_have_output_ = false;
  position_ = 0;
  at_end_ = false;
  return ::lseek(descriptor_, begin_, SEEK_SET) == begin_
             ? Status()
             : Error(Errc::kIo,
                     fmt::format("{}: cannot seek to the start: {}", name_, errno_text()));
}

void InputFile::set_share_read(std::uint64_t part, std::uint64_t whole) {
  struct stat status{};
  if (::fstat(descriptor_, &status) == 0 && S_ISREG(status.st_mode)) {
    position_ = static_cast<std::uint64_t>(static_cast<double>(status.st_size) *
                                           static_cast<double>(part) / static_cast<double>(whole));
  }
  peeked_.clear();
  at_end_ = part == whole;
}

Status InputFile::verify() {
  for (bool has_more = true; has_more;) {
    WEIR_TRY_ASSIGN(const std::string_view content, read());
    has_more = decompressor_ != nullptr && !content.empty();
  }
  return rewind();
}

Result<bool> InputFile::wait(int timeout_ms, bool for_input) const {
  pollfd waits[] = {{stop_event_, POLLIN, 0}, {descriptor_, POLLIN, 0}};
  while (::poll(waits, for_input ? 2 : 1, timeout_ms) < 0) {
    if (errno != EINTR) {
      return Error(Errc::kIo, fmt::format("wait for {}: {}", name_, errno_text()));
    }
  }
  return waits[0].revents == 0;
}

Result<std::string_view> InputFile::read_stored() {
  if (feed_ != nullptr) {
    WEIR_TRY_ASSIGN(const std::string_view chunk, feed_->read());
    at_end_ = chunk.empty();
    return chunk;
  }
  for (;;) {
    WEIR_TRY_ASSIGN(const bool go_on, wait(-1, true));
    if (!go_on) {
      at_end_ = false;  // it was stopped: in the middle of a line perhaps
      return std::string_view();
    }
    const ssize_t got = ::read(descriptor_, buffer_.data(), buffer_.size());
    if (got > 0) {
      at_end_ = false;
      position_ += static_cast<std::uint64_t>(got);
      return std::string_view(buffer_).substr(0, static_cast<std::size_t>(got));
    }
    if (got < 0 && errno != EINTR) {
      return Error(Errc::kIo, fmt::format("{}: read input: {}", name_, errno_text()));
    }
    if (got == 0) {
      at_end_ = true;
      if (!waits_at_end_) {
        return std::string_view();
      }
      WEIR_TRY(wait(kLookAgainMs, false).status());
    }
  }
}

// A pipe may deliver a signature in pieces.
Result<std::string_view> InputFile::read_head() {
  head_.clear();
  for (bool has_more = true; has_more && Decompressor::needs_more(head_);) {
    WEIR_TRY_ASSIGN(const std::string_view more, read_stored());
    head_ += more;
    has_more = !more.empty();
  }
  is_detected_ = true;
  decompressor_ = Decompressor::detect(head_, window_mib_);
  if (decompressor_ == nullptr && without_compression_extension(name_) != name_ &&
      !wait_for_stop(0)) {
    return Error(Errc::kInvalidRecord,
                 fmt::format("{}: it is named like a compressed file, but is {}", name_,
                             head_.empty() ? "empty; copy the file again"
                                           : "not compressed; copy the file again, or rename it"));
  }
  return std::string_view(head_);
}

Result<std::string_view> InputFile::read_content() {
  if (!is_detected_) {
    WEIR_TRY_ASSIGN(const std::string_view head, read_head());
    if (decompressor_ == nullptr) {
      return head;
    }
    compressed_ = head;
  }
  return decompressor_ == nullptr ? read_stored() : read_decompressed();
}

Result<std::string_view> InputFile::read_decompressed() {
  content_.resize(kChunkBytes);
  Result<std::size_t> size = std::size_t{0};
  while (size.ok() && *size == 0 && !wait_for_stop(0)) {
    if (compressed_.empty() && !may_have_output_) {
      WEIR_TRY_ASSIGN(compressed_, read_stored());
      if (compressed_.empty()) {
        const Status finished = at_end_ ? decompressor_->finish() : Status();
        size = finished.ok() ? size : finished.error();
        break;
      }
    }
    size = decompressor_->read(compressed_, content_);
    may_have_output_ = size.ok() && *size == content_.size();
  }
  if (!size.ok()) {
    return std::move(size).error().with_context(name_);
  }
  return std::string_view(content_).substr(0, *size);
}

Result<std::string_view> InputFile::peek(std::size_t seen) {
  if (peeked_.size() > seen) {
    return std::string_view(peeked_);
  }
  WEIR_TRY_ASSIGN(const std::string_view more, read_content());
  return std::string_view(peeked_ += more);
}

Result<std::string_view> InputFile::read() {
  if (peeked_.empty()) {
    return read_content();
  }
  content_ = std::exchange(peeked_, {});
  return std::string_view(content_);
}

}  // namespace weir::cli
