#include "log/directory/latest_image.h"

namespace weir::log {

Result<MetadataImage> read_latest_image(LogDirectory& directory) {
  constexpr std::size_t kReadBytes = 1U << 20U;
  const MetadataStore& store = directory.metadata_store();
  MetadataImage latest =
      directory.metadata().read([](const MetadataImage& image) { return image; });
  for (Offset next = store.applied_offset(); next < store.log().offsets().log_end;) {
    WEIR_TRY_ASSIGN(const std::vector<SharedSlice> slices, store.read(next, kReadBytes));
    for (const SharedSlice& slice : slices) {
      WEIR_TRY_ASSIGN(const MetadataBatch batch, decode_metadata_batch(slice.bytes));
      for (const MetadataRecord& record : batch.records) {
        WEIR_TRY(latest.apply(record));
      }
      next = batch.header.next_offset();
    }
  }
  return latest;
}

}  // namespace weir::log
