#pragma once

#include <weir/runtime/result.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

namespace weir::cli {

// Decompresses gzip, zstd, xz or bzip2, including several streams that follow each other.
//
// Bounds: refuses data that needs a window above its limit. Threading: confined to its owner.
class Decompressor {
 public:
  static constexpr std::uint32_t kUsualWindowMib = 128;

  // Whether more bytes are needed to tell if an input that starts with `head` is compressed.
  static bool needs_more(std::string_view head);
  // Null unless `head` starts like a compressed file.
  static std::unique_ptr<Decompressor> detect(std::string_view head,
                                              std::uint32_t window_mib = kUsualWindowMib);

  Decompressor() = default;
  Decompressor(const Decompressor&) = delete;
  Decompressor& operator=(const Decompressor&) = delete;
  virtual ~Decompressor() = default;

  // Removes what it has read from `input`, and returns the number of bytes that it wrote. With
  // fewer than `output` holds, it needs more input. Errors: kInvalidRecord.
  Result<std::size_t> read(std::string_view& input, std::span<char> output);
  // Call at the end of the input. Errors: kInvalidRecord if that is inside a stream.
  Status finish() const;
  virtual const char* name() const = 0;

 protected:
  enum class Step { kContinues, kStreamEnds, kFails };
  std::uint64_t window_bytes() const { return std::uint64_t{window_mib_} << 20U; }
  virtual bool begin_stream() = 0;
  // Removes what it has used from the front of both.
  virtual Step step(std::string_view& input, std::span<char>& output) = 0;

 private:
  bool is_in_stream_ = false;
  std::uint32_t window_mib_ = kUsualWindowMib;
};

// Removes an extension such as ".gz", in either case.
std::string_view without_compression_extension(std::string_view path);

}  // namespace weir::cli
