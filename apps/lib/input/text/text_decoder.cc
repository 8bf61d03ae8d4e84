#include "apps/lib/input/text/text_decoder.h"

#include "apps/lib/input/text/decompressor.h"
#include "apps/lib/input/text/escape.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <iconv.h>
#include <numeric>
#include <strings.h>

namespace weir::cli {
namespace {

constexpr std::string_view kReplacementCharacter = "\xEF\xBF\xBD";
constexpr std::size_t kSignatureBytes = 4;

// Whether a line feed has the zero byte of a UTF-16 code unit, or there is none to tell by.
bool has_wide_line_ends(std::string_view head, std::size_t zero) {
  for (std::size_t unit = 0; unit < head.size(); unit += 2) {
    const bool is_cut = unit + 1 == head.size();
    if (is_cut ? zero == 1 && head[unit] == '\n'
               : head[unit + zero] == 0 && head[unit + 1 - zero] == '\n') {
      return true;
    }
  }
  return head.find('\n') == std::string_view::npos;
}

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
           head[1 - zero] != 0 && head[3 - zero] != 0 && has_wide_line_ends(head, zero);
  };
  if (head.starts_with("\xFF\xFE") || alternates(1)) {
    return "UTF-16LE";
  }
  return head.starts_with("\xFE\xFF") || alternates(0) ? "UTF-16BE" : "";
}

// What to do about a kind of file that is no text; empty for others.
std::string signature_problem(std::string_view head) {
  constexpr std::size_t kTarMagicAt = 257;
  constexpr std::string_view kArchive = "an archive; extract its files";
  constexpr std::string_view kDocument =
      "an office document or a ZIP archive; export it as CSV or text, or read it through a pipe "
      "from unzip -p";
  constexpr std::string_view kParquet =
      "a Parquet file; pass it to --read, --load or weir produce without --input-format";
  constexpr std::array<std::pair<std::string_view, std::string_view>, 9> kSignatures{
      {{"PK\x03\x04", kDocument},
       {"\xD0\xCF\x11\xE0", kDocument},
       {"7z\xBC\xAF", kArchive},
       {"Rar!\x1A", kArchive},
       {"\x04\x22\x4D\x18", "compressed with LZ4; read it through a pipe from lz4 -dc"},
       {"\x1F\x9D", "compressed with compress; read it through a pipe from zcat"},
       {"PAR1\x15", kParquet},
       {"Obj\x01", "an Avro container file; export it as JSON Lines"},
       {"%PDF-", "a PDF document; export it as CSV or text"}}};
  for (const auto& [signature, problem] : kSignatures) {
    if (head.starts_with(signature)) {
      return std::string(problem);
    }
  }
  if (head.substr(std::min(kTarMagicAt, head.size())).starts_with("ustar") &&
      head[kTarMagicAt - 1] == '\0') {
    return std::string(kArchive);
  }
  const std::unique_ptr<Decompressor> compression = Decompressor::detect(head);
  return compression == nullptr
             ? std::string()
             : fmt::format("compressed with {}; decompress it first", compression->name());
}

// Text in any encoding has hardly any control characters, except one as a separator. Random bytes have
// one in thirteen. A log may have a run of zeros from a crash.
bool looks_binary(std::string_view head) {
  constexpr std::size_t kSampleBytesMin = 64;
  constexpr std::size_t kSampleBytesMax = 4096;
  head = head.substr(0, kSampleBytesMax);
  std::array<std::size_t, '\x1b'> counts{};
  std::size_t zero_runs = 0;
  for (std::size_t i = 0; i < head.size(); ++i) {
    const auto byte = static_cast<unsigned char>(head[i]);
    if (byte != 0 && byte < counts.size() && (byte < '\a' || byte > '\r')) {
      ++counts[byte];
    }
    zero_runs += byte == 0 && (i == 0 || head[i - 1] != 0) ? 1U : 0U;
  }
  const std::size_t controls = std::reduce(counts.begin(), counts.end()) - std::ranges::max(counts);
  const std::size_t filled = head.size() - static_cast<std::size_t>(std::ranges::count(head, '\0'));
  return head.size() >= kSampleBytesMin && (controls + zero_runs) * 32 > filled && controls > 0 &&
         (zero_runs > 1 || !is_utf8(head.substr(0, head.find_last_of(" \n") + 1)));
}

std::size_t code_unit_bytes(const std::string& encoding) {
  if (::strncasecmp(encoding.c_str(), "UTF-32", 6) == 0) {
    return 4;
  }
  return ::strncasecmp(encoding.c_str(), "UTF-16", 6) == 0 ? 2 : 1;
}

}  // namespace

Status check_encoding(std::string_view text, const std::string& encoding) {
  if (is_utf8(text) &&
      (encoding.empty() || text.find(kReplacementCharacter) == std::string_view::npos)) {
    return {};
  }
  constexpr std::size_t kShownBytesMax = 200;
  return Error(
      Errc::kInvalidArgument,
      fmt::format("'{}' is not {} text; name the file's encoding, as in --encoding "
                  "windows-1252",
                  escaped(text.substr(0, kShownBytesMax)), encoding.empty() ? "UTF-8" : encoding));
}

void TextDecoder::Close::operator()(void* converter) const {
  ::iconv_close(converter);
}

Status TextDecoder::start() {
  started_ = true;
  std::string problem = signature_problem(pending_);
  if (encoding_.empty()) {
    encoding_ = detect_encoding(pending_);
  }
  if (problem.empty() && code_unit_bytes(encoding_) == 1 && looks_binary(pending_)) {
    problem = "binary data; convert it to text, or pass --encoding binary to take its bytes";
  }
  if (!problem.empty()) {
    return Error(Errc::kInvalidArgument, "the input is " + problem);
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
    pending_.clear();
    decoded_ += kReplacementCharacter;
  }
  return std::string_view(decoded_);
}

}  // namespace weir::cli
