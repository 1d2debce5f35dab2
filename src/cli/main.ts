#!/usr/bin/env node
/**
 * The `synod` command. Exit status: 0 = everything held, 1 = something failed and the report says what, 2 = invalid
 * input or usage, 3 = nothing failed, but something could not be judged, 141 = the reader of standard output closed the
 * pipe.
 */
import { version } from "../core/internal/version.js"

// `process` is the global one, because an import of node:process also opens the standard streams
const words = process.argv.slice(2)
// loading the commands takes most of the time of a short one
if (words.length === 1 && words[0] === "--version") process.stdout.write(`${version}\n\n`)
else void import("./internal/commandLine.js").then(({ main }) => main())
