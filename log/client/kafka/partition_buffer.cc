#include "log/client/kafka/partition_buffer.h"

#include <algorithm>
#include <cstring>

namespace weir::log::kafka {
namespace {

constexpr std::size_t kBlockBytesMin = 1U << 10U;
constexpr std::size_t kBlockBytesMax = 32U << 10U;
constexpr std::size_t kBlockRecordsMax = 2048;

NullableBytes bytes_of(const void* data, std::size_t size) {
  return data == nullptr ? NullableBytes() : ByteView(static_cast<const char*>(data), size);
}

NullableBytes copy_into(SharedBytes& storage, NullableBytes bytes) {
  if (bytes.is_null()) {
    return bytes;
  }
  char* copy = storage.data() + storage.size();
  storage.resize(storage.size() + bytes.size());
  std::memcpy(copy, bytes.view().data(), bytes.size());
  return ByteView(copy, bytes.size());
}

void read_headers(const rd_kafka_message_t& message, Headers& headers) {
  headers.clear();
  rd_kafka_headers_t* list = nullptr;
  if (rd_kafka_message_headers(&message, &list) != kNoError) {
    return;
  }
  const char* name = nullptr;
  const void* value = nullptr;
  std::size_t size = 0;
  for (std::size_t i = 0; rd_kafka_header_get_all(list, i, &name, &value, &size) == kNoError; ++i) {
    headers.add(name, bytes_of(value, size));
  }
}

}  // namespace

void PartitionBuffer::reset(Offset offset) {
  blocks_.clear();
  bytes_ = 0;
  position_ = fetch_offset_ = offset;
  has_failed_ = false;
}

PartitionBuffer::Block& PartitionBuffer::block_with_room(std::size_t payload) {
  if (!blocks_.empty()) {
    Block& last = blocks_.back();
    if (last.storage && last.storage.size() + payload <= last.storage.capacity() &&
        last.block.records.size() < kBlockRecordsMax) {
      return last;
    }
  }
  // Blocks grow with the backlog, so a slow partition does not pin a large block for each record.
  Block& added = blocks_.emplace_back();
  added.storage = SharedBytes::allocate(
      std::max(payload, std::clamp(4 * bytes_, kBlockBytesMin, kBlockBytesMax)));
  return added;
}

void PartitionBuffer::append(const rd_kafka_message_t& message) {
  if (Offset(message.offset) < fetch_offset_) {
    return;
  }
  read_headers(message, headers_);
  const HeadersView headers = headers_.view();
  const std::size_t payload = message.key_len + message.len + headers.encoded().size();
  Block& to = block_with_room(payload);
  RecordView& record = to.block.records.emplace_back();
  record.key = copy_into(to.storage, bytes_of(message.key, message.key_len));
  record.value = copy_into(to.storage, bytes_of(message.payload, message.len));
  if (!headers.empty()) {
    record.headers = HeadersView(copy_into(to.storage, headers.encoded()).view(), headers.count());
  }
  record.offset = Offset(message.offset);
  record.timestamp = rd_kafka_message_timestamp(&message, nullptr);
  to.block.next_offset = fetch_offset_ = record.offset.next();
  to.bytes += payload + sizeof record;
  bytes_ += payload + sizeof record;
}

void PartitionBuffer::skip_to(Offset offset) {
  if (offset > fetch_offset_) {
    Block& last = blocks_.empty() ? blocks_.emplace_back() : blocks_.back();
    last.block.next_offset = fetch_offset_ = offset;
  }
}

void PartitionBuffer::fail(Error error) {
  RecordBlock& block = blocks_.emplace_back().block;
  block.next_offset = fetch_offset_;
  block.status = std::move(error);
  has_failed_ = true;
}

RecordBlock PartitionBuffer::take() {
  Block first = std::move(blocks_.front());
  blocks_.pop_front();
  bytes_ -= first.bytes;
  position_ = first.block.next_offset;
  first.block.owner = std::make_shared<SharedBytes>(std::move(first.storage));
  return std::move(first.block);
}

}  // namespace weir::log::kafka
