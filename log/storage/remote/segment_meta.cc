#include "log/storage/remote/segment_meta.h"

#include "log/format/protocol/wire.h"

#include <weir/runtime/crc32c.h>

#include <fmt/format.h>

namespace weir::log {
namespace {

constexpr std::string_view kMetaMagic = "WEIRMETA";
constexpr std::int16_t kMetaVersion = 1;
constexpr std::size_t kMetaCrcBytes = 4;
constexpr std::size_t kMetaBlockBytes = 24;
constexpr std::size_t kMetaEpochBytes = 12;
constexpr std::uint32_t kMetaBatchBytesMax = 256U << 20U;

// A count, and that many entries.
ByteView read_meta_section(protocol::WireReader& in, std::size_t entry_bytes) {
  const std::size_t count = in.read<std::uint32_t>();
  return in.read_raw(count * entry_bytes);
}

Status read_meta_blocks(protocol::WireReader in, SegmentMeta& meta) {
  meta.blocks.reserve(in.rest().size() / kMetaBlockBytes);
  for (Offset end = meta.base_offset; !in.rest().empty(); end = meta.blocks.back().next_offset) {
    SegmentBlock block;
    block.position = meta.size_bytes();
    block.size_bytes = in.read<std::uint32_t>();
    block.crc = in.read<std::uint32_t>();
    block.next_offset = Offset(in.read<std::int64_t>());
    block.max_timestamp = in.read<std::int64_t>();
    if (block.size_bytes < kBatchHeaderBytes || block.size_bytes > kMetaBatchBytesMax ||
        block.next_offset <= end || block.next_offset > meta.next_offset) {
      return Error(Errc::kCorrupt, fmt::format("block {} is invalid", meta.blocks.size()));
    }
    meta.blocks.push_back(block);
  }
  return {};
}

Status read_meta_aborted(ByteView bytes, SegmentMeta& meta) {
  for (; !bytes.empty(); bytes.remove_prefix(AbortedTransaction::kBytes)) {
    const AbortedTransaction entry = read_aborted_transaction(bytes.data());
    if (entry.version != 0 || entry.first_offset > entry.last_offset) {
      return Error(Errc::kCorrupt,
                   fmt::format("aborted transaction {} is invalid", meta.aborted.size()));
    }
    meta.aborted.push_back(entry);
  }
  return {};
}

Status read_meta_epochs(protocol::WireReader in, SegmentMeta& meta) {
  while (!in.rest().empty()) {
    const LeaderEpoch epoch(in.read<std::int32_t>());
    const Offset start(in.read<std::int64_t>());
    if (epoch < LeaderEpoch(0) || start < Offset(0) ||
        (!meta.epochs.empty() &&
         (epoch <= meta.epochs.back().epoch || start < meta.epochs.back().start))) {
      return Error(Errc::kCorrupt, fmt::format("epoch entry {} is invalid", meta.epochs.size()));
    }
    meta.epochs.push_back({epoch, start});
  }
  return {};
}

}  // namespace

std::uint64_t SegmentMeta::size_bytes() const {
  return blocks.empty() ? 0 : blocks.back().position + blocks.back().size_bytes;
}

std::string encode_segment_meta(const SegmentMeta& meta) {
  protocol::WireWriter out;
  out.write_raw(kMetaMagic);
  out.write(kMetaVersion);
  out.write(meta.base_offset.value());
  out.write(meta.next_offset.value());
  out.write(static_cast<std::uint32_t>(meta.blocks.size()));
  for (const SegmentBlock& block : meta.blocks) {
    out.write(block.size_bytes);
    out.write(block.crc);
    out.write(block.next_offset.value());
    out.write(block.max_timestamp);
  }
  out.write(static_cast<std::uint32_t>(meta.aborted.size()));
  out.write_raw(encode_transaction_index(meta.aborted));
  out.write(static_cast<std::uint32_t>(meta.epochs.size()));
  for (const EpochStart& epoch : meta.epochs) {
    out.write(epoch.epoch.value());
    out.write(epoch.start.value());
  }
  out.write(static_cast<std::uint32_t>(meta.producer_snapshot.size()));
  out.write_raw(meta.producer_snapshot);
  out.write(crc32c(out.to_string()));
  return out.to_string();
}

Result<SegmentMeta> parse_segment_meta(ByteView bytes) {
  if (!bytes.starts_with(kMetaMagic)) {
    return Error(Errc::kCorrupt, "it is not a .meta object");
  }
  const ByteView body = bytes.substr(0, bytes.size() - kMetaCrcBytes);
  if (crc32c(body) != load_be<std::uint32_t>(bytes.data() + body.size())) {
    return Error(Errc::kCorrupt, "its checksum is wrong");
  }
  protocol::WireReader in(body);
  in.read_raw(kMetaMagic.size());
  const auto version = in.read<std::int16_t>();
  if (version > kMetaVersion) {
    return Error(Errc::kUnsupported,
                 fmt::format("it has format version {}, and this program reads up to {}; use a "
                             "newer release of Weir",
                             version, kMetaVersion));
  }
  SegmentMeta meta;
  meta.base_offset = Offset(in.read<std::int64_t>());
  meta.next_offset = Offset(in.read<std::int64_t>());
  WEIR_TRY(read_meta_blocks(protocol::WireReader(read_meta_section(in, kMetaBlockBytes)), meta));
  WEIR_TRY(read_meta_aborted(read_meta_section(in, AbortedTransaction::kBytes), meta));
  WEIR_TRY(read_meta_epochs(protocol::WireReader(read_meta_section(in, kMetaEpochBytes)), meta));
  meta.producer_snapshot = read_meta_section(in, 1);
  if (!in.ok() || !in.rest().empty() || version != kMetaVersion || meta.base_offset < Offset(0) ||
      meta.next_offset <= meta.base_offset) {
    return Error(Errc::kCorrupt, "its header or its length is invalid");
  }
  return meta;
}

}  // namespace weir::log
