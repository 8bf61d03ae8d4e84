#include "apps/cli/text_decoder.h"

#include "apps/cli/escape.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <iconv.h>
#include <strings.h>

namespace weir::cli {
namespace {

constexpr std::string_view kReplacementCharacter = "\xEF\xBF\xBD";
constexpr std::size_t kSignatureBytes = 4;

const char* detect_encoding(std::string_view head) {
  if (head.starts_with(std::string_view("\xFF\xFE\0\0", 4))) {
    return "UTF-32LE";
  }
  if (head.starts_with(std::string_view("\0\0\xFE\xFF", 4))) {
    return "UTF-32BE";
  }
  // Without a byte order mark, ASCII characters in UTF-16 alternate with zero bytes.
  const auto alternates = [head](std::size_t zero) {
    return head.size() >= kSignatureBytes && head[zero] == 0 && head[zero + 2] == 0 &&
           head[1 - zero] != 0 && head[3 - zero] != 0;
  };
  if (head.starts_with("\xFF\xFE") || alternates(1)) {
    return "UTF-16LE";
  }
  return head.starts_with("\xFE\xFF") || alternates(0) ? "UTF-16BE" : "";
}

std::size_t code_unit_bytes(const std::string& encoding) {
  if (::strncasecmp(encoding.c_str(), "UTF-32", 6) == 0) {
    return 4;
  }
  return ::strncasecmp(encoding.c_str(), "UTF-16", 6) == 0 ? 2 : 1;
}

}  // namespace

void TextDecoder::Close::operator()(void* converter) const {
  ::iconv_close(converter);
}

Status TextDecoder::start() {
  started_ = true;
  if (pending_.starts_with("PK\x03\x04") || pending_.starts_with("\xD0\xCF\x11\xE0")) {
    return Error(Errc::kInvalidArgument,
                 "the input is an office document or a ZIP archive; export it as CSV or text");
  }
  if (pending_.starts_with("\x1F\x8B\x08")) {
    return Error(Errc::kInvalidArgument, "the input is compressed with gzip; decompress it first");
  }
  if (encoding_.empty()) {
    encoding_ = detect_encoding(pending_);
  }
  if (encoding_.empty()) {
    return {};
  }
  void* const converter = ::iconv_open("UTF-8", encoding_.c_str());
  if (reinterpret_cast<std::intptr_t>(converter) == -1) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("unknown encoding '{}'; `iconv --list` prints the values that "
                             "--encoding accepts",
                             escaped(encoding_)));
  }
  converter_.reset(converter);
  return {};
}

void TextDecoder::convert() {
  std::array<char, 16384> block{};
  char* in = pending_.data();
  std::size_t left = pending_.size();
  for (int error = 0; left > 0 && error != EINVAL;) {
    char* out = block.data();
    std::size_t room = block.size();
    error = ::iconv(converter_.get(), &in, &left, &out, &room) == SIZE_MAX ? errno : 0;
    decoded_.append(block.data(), out);
    if (error == EILSEQ) {
      const std::size_t skipped = std::min(left, code_unit_bytes(encoding_));
      in += skipped;
      left -= skipped;
      decoded_ += kReplacementCharacter;
    }
  }
  pending_.erase(0, pending_.size() - left);
}

Result<std::string_view> TextDecoder::decode(std::string_view chunk) {
  if (started_ && !converter_) {
    return chunk;
  }
  pending_ += chunk;
  decoded_.clear();
  if (!started_) {
    // A short first line of a live stream must not wait for the second.
    const bool is_line = pending_.ends_with('\n') && pending_.find('\0') == std::string::npos;
    if (pending_.size() < kSignatureBytes && !chunk.empty() && !is_line) {
      return std::string_view();
    }
    WEIR_TRY(start());
  }
  if (!converter_) {
    return std::string_view(pending_);
  }
  convert();
  if (chunk.empty() && !pending_.empty()) {
    decoded_ += kReplacementCharacter;
  }
  return std::string_view(decoded_);
}

}  // namespace weir::cli
