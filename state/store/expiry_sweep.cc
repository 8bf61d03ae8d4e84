#include <weir/state/expiry_sweep.h>

namespace weir::state {

Result<std::vector<std::string>> ExpirySweep::next(KeyValueStore& store, Timestamp cutoff,
                                                   std::size_t rows_max) {
  std::vector<std::string> expired;
  WEIR_TRY_ASSIGN(const std::unique_ptr<StoreIterator> rows, store.scan(from_, std::nullopt));
  for (; rows->valid() && rows_max > 0; rows->next(), --rows_max) {
    if (rows->timestamp() < cutoff) {
      expired.emplace_back(rows->key());
    }
  }
  WEIR_TRY(rows->status());
  from_ = rows->valid() ? rows->key() : ByteView();
  return expired;
}

}  // namespace weir::state
