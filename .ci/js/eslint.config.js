// The rules for JavaScript. The files that tsconfig.json names one by one are older than these checks,
// and are exempt from both. Tests are linted, but need no types.
import js from "@eslint/js"
import globals from "globals"
import tsconfig from "./tsconfig.json" with { type: "json" }

/** @type {string[]} */
const exempt = tsconfig.exclude.filter((path) => !path.includes("*")).map((path) => path.replace("../../", ""))

/** @type {import("eslint").Linter.Config[]} */
export default [
  { ignores: [...exempt, "**/dist", ".bin", "examples/load/testdata", "examples/ai-chat/node/resumable-stream.test.js"] },
  js.configs.recommended,
  { languageOptions: { globals: { ...globals.browser, ...globals.node } } },
]
