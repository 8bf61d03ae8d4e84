#pragma once

#include "apps/lib/input/text/decompressor.h"

#include <weir/runtime/result.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace weir::cli {

// A file, or stdin, that is read in chunks until its end or until stop(). A compressed one is
// decompressed, whatever its name, and one that is only named so is refused.
//
// Threading: read() on one thread; stop() from any.
class InputFile {
 public:
  static constexpr std::size_t kChunkBytes = 256U << 10U;

  enum class AtEnd {
    kEnd,
    kWait,  // for what is appended later, as `tail -f`; a pipe that was closed ends all the same
  };
  // `path`: a file, or "-" for stdin. `what` names it in messages ("text").
  // Errors: kNotFound, kInvalidArgument (a directory), kIo.
  static Result<std::unique_ptr<InputFile>> open(const std::string& path, std::string_view what,
                                                 AtEnd at_end = AtEnd::kEnd);
  // Supplies the bytes in place of a descriptor.
  class Feed {
   public:
    // As InputFile::read(). It ends the input with an error if the last bytes are no whole line.
    virtual Result<std::string_view> read() = 0;
    // Whether read() would wait or fail.
    virtual bool is_idle() = 0;

   protected:
    ~Feed() = default;
  };
  // `feed` outlives the result, on which stop() has no effect.
  static std::unique_ptr<InputFile> of(Feed& feed, std::string name);
  ~InputFile();
  InputFile(const InputFile&) = delete;
  InputFile& operator=(const InputFile&) = delete;

  // The next bytes, valid until the next call; empty at the end or after stop(). Blocks.
  // Errors: kIo, the Decompressor's.
  Result<std::string_view> read();
  // Returns all the bytes that the next read() returns. Unless there are more than `seen`, it first
  // reads more, and blocks.
  Result<std::string_view> peek(std::size_t seen);
  // Turns decompression off. Call it before read().
  void keep_compression() { is_detected_ = true; }
  // Call it before read().
  void limit_window(std::uint32_t mib) { window_mib_ = mib; }
  // Reads a compressed file up to its last checksum, and rewinds it. Call it before read().
  // Requires: can_rewind(). Errors: as read().
  Status verify();
  // How many bytes of the file itself have been used.
  std::uint64_t position() const { return position_ - compressed_.size(); }
  // The descriptor, unless the bytes come from a pipe or a decompressor, or start within the file.
  std::optional<int> stored_descriptor() const {
    return begin_ == 0 && decompressor_ == nullptr ? std::optional(descriptor_) : std::nullopt;
  }
  // Sets position() and at_end() for a reader that does not go through read().
  void set_share_read(std::uint64_t part, std::uint64_t whole);
  bool is_fed() const { return feed_ != nullptr; }
  // Whether the last read() met the end; false when stop() came before it, so that what was read
  // last may be cut anywhere.
  bool at_end() const { return at_end_ && peeked_.empty(); }
  void stop() const;
  // Waits up to `timeout_ms`. Returns whether stop() has been called.
  bool wait_for_stop(int timeout_ms) const;
  // Waits up to `timeout_ms`. Returns whether neither input nor stop() arrived.
  bool is_idle_for(int timeout_ms) const;
  // Whether it can be read twice: a regular file, stdin too.
  bool can_rewind() const { return begin_ >= 0; }
  // Back to the first byte. Requires: can_rewind(). Errors: kIo.
  Status rewind();
  // "stdin" or the path, escaped for messages.
  const std::string& name() const { return name_; }

 private:
  InputFile(int descriptor, int stop_event, std::string name, AtEnd at_end);
  Result<std::string_view> read_stored();
  Result<std::string_view> read_head();
  Result<std::string_view> read_content();
  Result<std::string_view> read_decompressed();
  // True to go on, false after stop(). `timeout_ms`: -1 until something is there.
  Result<bool> wait(int timeout_ms, bool for_input) const;

  const int descriptor_;
  const int stop_event_;
  const std::string name_;
  const std::int64_t begin_;  // -1: no regular file
  const bool waits_at_end_;
  Feed* feed_ = nullptr;
  bool at_end_ = false;
  bool is_detected_ = false;
  bool may_have_output_ = false;  // the decompressor filled its last chunk
  std::uint32_t window_mib_ = Decompressor::kUsualWindowMib;
  std::uint64_t position_ = 0;
  std::string buffer_;
  std::string head_;
  std::string peeked_;
  std::string content_;
  std::unique_ptr<Decompressor> decompressor_;
  std::string_view compressed_;  // of buffer_ or head_
};

}  // namespace weir::cli
