"""The exchange of schemas_test.py with Apicurio Registry."""
import apicurio
from schemas_test import Case


class Apicurio(Case):
    def registry_url(self, built_in):
        return self.enterContext(apicurio.running())

    def test_all_formats_change_their_schema_and_avro_keys_join(self):
        self.check_exchange((f"schema.registry.url={self.url}",), ("--schema-registry", self.url))
