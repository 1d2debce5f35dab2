import type * as AST from "../tree/SchemaAST.js"

/** A copy of a collection of Effect 4 keeps its order. */
export const ordered = (ast: AST.AST): AST.AST => ast
