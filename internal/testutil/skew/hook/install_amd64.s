//go:build integration

#include "textflag.h"

GLOBL vdso<>(SB), NOPTR, $8    // the real clock_gettime
GLOBL offsets<>(SB), NOPTR, $8 // *Offsets
GLOBL base<>(SB), NOPTR, $16   // Offsets to subtract

// func install(offsets *Offsets, monotonicBase int64) bool
TEXT ·install(SB), NOSPLIT, $0-17
	MOVQ  runtime·vdsoClockgettimeSym(SB), AX
	TESTQ AX, AX
	SETNE ret+16(FP)
	JEQ   done
	MOVQ  AX, vdso<>(SB)
	MOVQ  offsets+0(FP), AX
	MOVQ  AX, offsets<>(SB)
	MOVQ  monotonicBase+8(FP), AX
	MOVQ  AX, base<>+8(SB)
	LEAQ  shifted<>(SB), AX
	MOVQ  AX, runtime·vdsoClockgettimeSym(SB)

done:
	RET

// shifted is clock_gettime(DI = clock ID, SI = *timespec) in the C calling convention.
TEXT shifted<>(SB), NOSPLIT|NOFRAME, $0
again:
	MOVQ  offsets<>(SB), CX
	MOVQ  (CX)(DI*8), R8
	PUSHQ DI
	PUSHQ SI
	PUSHQ R8
	MOVQ  vdso<>(SB), AX
	CALL  AX
	POPQ  R8
	POPQ  SI
	POPQ  DI

	// The offset changes while the process is frozen. A reading from before the
	// freeze with the offset from after it would go backwards.
	MOVQ offsets<>(SB), CX
	CMPQ (CX)(DI*8), R8
	JNE  again

	LEAQ  base<>(SB), CX
	SUBQ  (CX)(DI*8), R8
	MOVQ  $1000000000, CX
	MOVQ  0(SI), AX
	IMULQ CX, AX
	ADDQ  8(SI), AX
	ADDQ  R8, AX
	XORL  DX, DX
	DIVQ  CX
	MOVQ  AX, 0(SI)
	MOVQ  DX, 8(SI)
	XORL  AX, AX
	RET
