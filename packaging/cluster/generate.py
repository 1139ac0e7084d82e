"""generate.py MODEL [create]: prints a hash of what a model computes. With "create", it first writes a random model to that folder."""
import hashlib
import sys

import tokenizers
import torch
import transformers

name = sys.argv[1]
torch.set_num_threads(1)
if len(sys.argv) > 2:
    words = tokenizers.Tokenizer(tokenizers.models.WordLevel({f"w{n}": n for n in range(8192)}, unk_token="w0"))
    words.pre_tokenizer = tokenizers.pre_tokenizers.Whitespace()
    transformers.PreTrainedTokenizerFast(tokenizer_object=words).save_pretrained(name)
    # The slow hub would need ten minutes for these 100 MB.
    shape = transformers.LlamaConfig(vocab_size=8192, hidden_size=1024, intermediate_size=256, num_hidden_layers=2, num_attention_heads=8)
    transformers.LlamaForCausalLM(shape).save_pretrained(name, max_shard_size="40MB")

prompt = transformers.AutoTokenizer.from_pretrained(name)("w5 w600 w8000", return_tensors="pt").input_ids
architecture = getattr(transformers, transformers.AutoConfig.from_pretrained(name).architectures[0])
print("configured", flush=True)
logits = architecture.from_pretrained(name)(prompt).logits
print("output", hashlib.sha256(logits.detach().numpy().tobytes()).hexdigest())
