import js from "@eslint/js";
import globals from "globals";

export default [
  js.configs.recommended,
  { files: ["www/**/*.js"], languageOptions: { globals: globals.browser } },
  { files: ["**/*.mjs", "**/*.cjs", "tests/**/*.js"], languageOptions: { globals: { ...globals.node, ...globals.browser } } },
];
