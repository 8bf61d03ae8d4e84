#pragma once

#include "log/storage/remote/bucket.h"
#include "log/storage/remote/manifest.h"
#include "log/storage/remote/segment_meta.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/crc32c.h>
#include <weir/runtime/endian.h>

#include <fmt/format.h>

namespace weir::fuzz {

// The objects of a bucket. The input also gets a right checksum, so that damage reaches the fields.
inline void fuzz_bucket_objects(ByteView bytes) {
  const std::string body(bytes);
  std::string crc(4, '\0');
  store_be(crc.data(), crc32c(body));
  for (const std::string& object :
       {body, body + crc, body + fmt::format("\"crc32c\":\"{:08x}\"}}\n", crc32c(body))}) {
    if (const auto owner = log::parse_cluster_object(object); owner.ok()) {
      WEIR_ASSERT(log::parse_cluster_object(log::encode_cluster_object(*owner)).value() == *owner);
    }
    if (const auto manifest = log::parse_manifest(object); manifest.ok()) {
      WEIR_ASSERT(log::parse_manifest(log::encode_manifest(*manifest)).value() == *manifest);
    }
    if (const auto meta = log::parse_segment_meta(object); meta.ok()) {
      WEIR_ASSERT(log::encode_segment_meta(*meta) == object);
    }
  }
}

}  // namespace weir::fuzz
