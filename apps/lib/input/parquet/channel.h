#pragma once

#include <weir/runtime/result.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace weir::parquet {

// Its first argument. A program refuses to work with a weir-parquet that has another one.
inline constexpr std::string_view kProtocol = "1";
inline constexpr std::size_t kRowBytesMax = 16U << 20U;
// In weir-parquet. The socket is its standard input.
inline constexpr int kFileDescriptor = 3;

// The bits of a request for a column.
inline constexpr unsigned kOpaqueNestedBytes = 1;   // they must never look like text
inline constexpr unsigned kNoNestedLocalTimes = 2;  // refuse the column if it has any

// One end of the socket between a program and weir-parquet. Each sends rows of cells, and then an
// end or an error.
//
// Bounds: a buffer of one row and 256 KiB in each direction. Threading: confined to its owner.
class Channel {
 public:
  // It does not close the socket.
  explicit Channel(int socket) : socket_(socket) {}

  // A row as it is sent, for send_framed().
  static void append_row(std::string_view cells, std::string& framed);

  // These functions buffer, and ignore that the other side has ended: receive() tells why.
  void send_row(std::string_view cells) { add_frame(Frame::kRow, cells); }
  void send_framed(std::string_view bytes) { bytes.copy(reserve(bytes.size()), bytes.size()); }
  void send_end(const Status& outcome);
  void flush();
  bool is_broken() const { return is_broken_; }

  // Flushes and blocks. The row is valid until the next call. Returns nullopt at the end.
  // Errors: kInvalidRecord, with the other side's message, or if it has ended without one.
  Result<std::optional<std::string_view>> receive();

 private:
  enum class Frame : char { kRow = 'R', kEnd = 'Z', kError = 'E' };
  static constexpr std::size_t kHeadBytes = 1 + sizeof(std::uint32_t);
  static constexpr std::size_t kBufferBytes = 256U << 10U;

  static char* put_head(Frame frame, std::size_t size, char* out);
  void add_frame(Frame frame, std::string_view content);
  char* reserve(std::size_t size);
  // False if the other side has closed the socket before that many bytes are unread.
  bool await(std::size_t size);

  int socket_;
  bool is_broken_ = false;
  std::string output_;
  std::size_t output_size_ = 0;
  std::string input_;
  std::string_view unread_;  // of input_
};

}  // namespace weir::parquet
