#include "apps/lib/input/text/decompressor.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <bzlib.h>
#include <lzma.h>
#include <strings.h>
#include <zlib.h>
#include <zstd.h>

namespace weir::cli {
namespace {

// zlib, liblzma and libbz2 name the members of their streams alike.
template <class Stream, class Call>
auto run_stream(Stream& stream, std::string_view& input, std::span<char>& output, Call call) {
  stream.next_in = reinterpret_cast<decltype(stream.next_in)>(const_cast<char*>(input.data()));
  stream.avail_in = static_cast<decltype(stream.avail_in)>(input.size());
  stream.next_out = reinterpret_cast<decltype(stream.next_out)>(output.data());
  stream.avail_out = static_cast<decltype(stream.avail_out)>(output.size());
  const auto code = call();
  input.remove_prefix(input.size() - stream.avail_in);
  output = output.last(stream.avail_out);
  return code;
}

class GzipDecompressor final : public Decompressor {
 public:
  ~GzipDecompressor() override { ::inflateEnd(&stream_); }
  const char* name() const override { return "gzip"; }

 private:
  bool begin_stream() override {
    constexpr int kGzipOnly = 16;
    ::inflateEnd(&stream_);
    return inflateInit2(&stream_, MAX_WBITS + kGzipOnly) == Z_OK;
  }
  Step step(std::string_view& input, std::span<char>& output) override {
    const int code =
        run_stream(stream_, input, output, [this] { return ::inflate(&stream_, Z_NO_FLUSH); });
    if (code == Z_OK || code == Z_BUF_ERROR) {
      return Step::kContinues;
    }
    return code == Z_STREAM_END ? Step::kStreamEnds : Step::kFails;
  }

  z_stream stream_{};
};

class ZstdDecompressor final : public Decompressor {
 public:
  ~ZstdDecompressor() override { ::ZSTD_freeDCtx(context_); }
  const char* name() const override { return "zstd"; }

 private:
  bool begin_stream() override {
    const int bits = std::min(std::countr_zero(std::bit_floor(window_bytes())),
                              ::ZSTD_dParam_getBounds(ZSTD_d_windowLogMax).upperBound);
    return context_ != nullptr &&
           ::ZSTD_isError(::ZSTD_DCtx_setParameter(context_, ZSTD_d_windowLogMax, bits)) == 0;
  }
  Step step(std::string_view& input, std::span<char>& output) override {
    ZSTD_inBuffer in{input.data(), input.size(), 0};
    ZSTD_outBuffer out{output.data(), output.size(), 0};
    const std::size_t code = ::ZSTD_decompressStream(context_, &out, &in);
    input.remove_prefix(in.pos);
    output = output.subspan(out.pos);
    if (::ZSTD_isError(code) != 0) {
      return Step::kFails;
    }
    return code == 0 ? Step::kStreamEnds : Step::kContinues;
  }

  ZSTD_DCtx* context_ = ::ZSTD_createDCtx();
};

class XzDecompressor final : public Decompressor {
 public:
  ~XzDecompressor() override { ::lzma_end(&stream_); }
  const char* name() const override { return "xz"; }

 private:
  bool begin_stream() override {
    constexpr std::uint64_t kStateBytes = 1U << 20U;
    return ::lzma_stream_decoder(&stream_, window_bytes() + kStateBytes, 0) == LZMA_OK;
  }
  Step step(std::string_view& input, std::span<char>& output) override {
    const lzma_ret code =
        run_stream(stream_, input, output, [this] { return ::lzma_code(&stream_, LZMA_RUN); });
    if (code == LZMA_OK || code == LZMA_BUF_ERROR) {
      return Step::kContinues;
    }
    return code == LZMA_STREAM_END ? Step::kStreamEnds : Step::kFails;
  }

  lzma_stream stream_{};
};

class Bzip2Decompressor final : public Decompressor {
 public:
  ~Bzip2Decompressor() override { ::BZ2_bzDecompressEnd(&stream_); }
  const char* name() const override { return "bzip2"; }

 private:
  bool begin_stream() override {
    ::BZ2_bzDecompressEnd(&stream_);
    return ::BZ2_bzDecompressInit(&stream_, 0, 0) == BZ_OK;
  }
  Step step(std::string_view& input, std::span<char>& output) override {
    const int code =
        run_stream(stream_, input, output, [this] { return ::BZ2_bzDecompress(&stream_); });
    if (code == BZ_OK) {
      return Step::kContinues;
    }
    return code == BZ_STREAM_END ? Step::kStreamEnds : Step::kFails;
  }

  bz_stream stream_{};
};

template <class Kind>
std::unique_ptr<Decompressor> make_decompressor() {
  return std::make_unique<Kind>();
}

struct CompressionSignature {
  std::string_view bytes;  // '?' stands for any byte, and '#' for 0x50 to 0x5F
  std::unique_ptr<Decompressor> (*make)();

  bool agrees_with(std::string_view head) const {
    const auto agree = [](char wanted, char byte) {
      return wanted == '#' ? byte >= 'P' && byte <= '_' : wanted == '?' || wanted == byte;
    };
    return std::ranges::equal(bytes.substr(0, head.size()), head.substr(0, bytes.size()), agree);
  }
};

constexpr std::array<CompressionSignature, 6> kCompressionSignatures{{
    {"\x1F\x8B\x08", make_decompressor<GzipDecompressor>},
    {"\x28\xB5\x2F\xFD", make_decompressor<ZstdDecompressor>},
    {"#*M\x18", make_decompressor<ZstdDecompressor>},  // a skippable frame
    {"\xFD\x37zXZ", make_decompressor<XzDecompressor>},
    {"BZh?1AY&SY", make_decompressor<Bzip2Decompressor>},
    {"BZh?\x17rE8P\x90", make_decompressor<Bzip2Decompressor>},  // an empty file
}};

}  // namespace

std::string_view without_compression_extension(std::string_view path) {
  const std::size_t dot = std::min(path.rfind('.'), path.size());
  const std::string extension(path.substr(dot));
  for (const char* const known : {".gz", ".zst", ".xz", ".bz2"}) {
    if (::strcasecmp(extension.c_str(), known) == 0) {
      return path.substr(0, dot);
    }
  }
  return path;
}

bool Decompressor::needs_more(std::string_view head) {
  return std::ranges::any_of(kCompressionSignatures, [head](const CompressionSignature& kind) {
    return head.size() < kind.bytes.size() && kind.agrees_with(head);
  });
}

std::unique_ptr<Decompressor> Decompressor::detect(std::string_view head,
                                                   std::uint32_t window_mib) {
  for (const CompressionSignature& kind : kCompressionSignatures) {
    if (head.size() >= kind.bytes.size() && kind.agrees_with(head)) {
      std::unique_ptr<Decompressor> found = kind.make();
      found->window_mib_ = window_mib;
      return found;
    }
  }
  return nullptr;
}

Result<std::size_t> Decompressor::read(std::string_view& input, std::span<char> output) {
  const std::size_t room = output.size();
  do {
    if (!is_in_stream_) {
      input.remove_prefix(std::min(input.find_first_not_of('\0'), input.size()));  // padding
      if (input.empty()) {
        break;
      }
    }
    const Step done = is_in_stream_ || begin_stream() ? step(input, output) : Step::kFails;
    if (done == Step::kFails) {
      return Error(
          Errc::kInvalidRecord,
          fmt::format("its {0} data is damaged, or needs more than {1} MiB of memory; "
                      "{0} -t tells which: copy the file again, or raise --decompression-mib",
                      name(), window_mib_));
    }
    is_in_stream_ = done == Step::kContinues;
  } while (!input.empty() && !output.empty());
  return room - output.size();
}

Status Decompressor::finish() const {
  if (!is_in_stream_) {
    return {};
  }
  return Error(Errc::kInvalidRecord,
               fmt::format("its {0} data ends too early; copy the file again, or read the intact "
                           "part through a pipe from {0} -dc",
                           name()));
}

}  // namespace weir::cli
