// scripts/lint.py installs these modules into its cache and passes their folder in NODE_PATH.
const js = require("@eslint/js");
const globals = require("globals");

const markup = ["innerHTML", "outerHTML", "insertAdjacentHTML", "cssText"];

module.exports = [
  js.configs.recommended,
  {
    rules: {
      "eqeqeq": ["error", "always", { null: "ignore" }],
      "no-eval": "error",
      "no-implied-eval": "error",
      "no-new-func": "error",
      "no-var": "error",
      "prefer-const": "error",
    },
  },
  { ignores: ["apps/lib/console/web/**"], languageOptions: { sourceType: "commonjs", globals: globals.node } },
  {
    files: ["apps/lib/console/web/**"],
    languageOptions: { sourceType: "module", globals: globals.browser },
    rules: {
      "max-depth": ["error", 4],
      "max-len": ["error", { code: 120 }],
      "max-lines-per-function": ["error", 70],
      "max-params": ["error", 6],
      "no-console": "error",
      "no-restricted-properties": [
        "error",
        ...markup.map((property) => ({ property, message: "The Content Security Policy forbids it; use h()." })),
      ],
      "no-shadow": "error",
    },
  },
];
